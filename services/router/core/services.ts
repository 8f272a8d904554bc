/** The router's view of the services (one per role of an application) and their instances, as registered in Nuwa, and of each instance's load. */
import { normalHostName, type ServiceName, servicesNamedBy } from './host.ts';
import { type Shares, TrafficSplit } from './split.ts';

export interface InstanceRegistration {
  readonly application: string;
  readonly role: string;
  readonly version: string;
  readonly host: string;
  readonly port: number;
  /** Set for an instance with TLS: the file with the authorities that may have issued its certificate. */
  readonly caFile?: string | undefined;
  /** A process that was restarted is another instance, even at the same address. */
  readonly pid?: number | undefined;
  /** The instance is about to stop and drains its requests. */
  readonly isLeaving?: boolean;
  /** True: TCP connections must go to this instance. False: they must not. Undefined: any instance may get them. */
  readonly isPrimary?: boolean | undefined;
}

export interface Instance extends InstanceRegistration {
  /** Requests in flight. */
  inFlight: number;
  /** The router's request counter at this instance's last request, for least-recently-used selection. */
  lastRequest: number;
  /** When the instance last refused or broke a connection. */
  failedAtMs: number;
  isLeaving?: boolean;
  isPrimary?: boolean | undefined;
}

export interface Service {
  readonly application: string;
  readonly role: string;
  readonly instances: ReadonlySet<Instance>;
  /** Chooses the version for the next request. Absent: requests are spread over all instances. */
  readonly split?: TrafficSplit | undefined;
  /** Whether the service is autoscaled by its requests, perhaps down to zero. */
  readonly isScaled: boolean;
  requests: number;
  /** Requests in flight, including those that wait for an instance. */
  open: number;
}

interface MutableService extends Service {
  readonly instances: Set<Instance>;
  split?: TrafficSplit | undefined;
  isScaled: boolean;
}

/** The default role of an application with several. */
const MAIN_ROLE = 'web';

export class Services {
  /** By application and role. A service is kept when its last instance leaves: it may be about to return. */
  readonly #services = new Map<string, Map<string, MutableService>>();
  readonly #shares = new Map<string, Shares>();
  /** Applications by custom host name. */
  readonly #domains = new Map<string, string>();
  /** Router TCP ports by application and role. */
  readonly #ports = new Map<string, Readonly<Record<string, number>>>();
  readonly #byPath = new Map<string, Instance>();
  readonly #teamOf: (application: string) => string | undefined;

  constructor(teamOf = (_application: string): string | undefined => undefined) {
    this.#teamOf = teamOf;
  }

  add(application: string, role: string): void {
    this.#serviceOf(application, role);
  }

  /** Splits an application's requests between its versions; undefined ends the split. */
  setShares(application: string, shares: Shares | undefined): void {
    if (shares) this.#shares.set(application, shares);
    else this.#shares.delete(application);
    for (const service of this.#services.get(application)?.values() ?? []) service.split = shares && new TrafficSplit(shares);
  }

  /** Sets which roles of an application are scaled by their requests. They may have no instance yet. */
  setScaled(application: string, roles: readonly string[]): void {
    for (const role of roles) this.add(application, role);
    for (const service of this.#services.get(application)?.values() ?? []) service.isScaled = roles.includes(service.role);
  }

  /** Sets an application's custom host names. They take precedence over host names that are derived from a service's name. */
  setDomains(application: string, domains: readonly string[]): void {
    for (const [domain, owner] of this.#domains) if (owner === application) this.#domains.delete(domain);
    for (const domain of domains) this.#domains.set(domain, application);
  }

  setPorts(application: string, ports: Readonly<Record<string, number>>): void {
    this.#ports.set(application, ports);
  }

  byPort(): Map<number, Service> {
    return new Map(
      [...this.#ports].flatMap(([application, ports]) =>
        Object.entries(ports).map(([role, port]) => [port, this.#serviceOf(application, role)] as const),
      ),
    );
  }

  scaled(): Service[] {
    return [...this.#services.values()].flatMap((roles) => [...roles.values()].filter(({ isScaled }) => isScaled));
  }

  clearRoutes(): void {
    for (const application of [...this.#shares.keys()]) this.setShares(application, undefined);
    for (const { application } of this.scaled()) this.setScaled(application, []);
    this.#domains.clear();
    this.#ports.clear();
  }

  /** Sets the registration at a Nuwa path; undefined removes it. @returns whether an instance was added or removed, or the primary changed */
  set(path: string, found: InstanceRegistration | undefined): boolean {
    const existing = this.#byPath.get(path);
    const registered = found?.isLeaving ? undefined : found;
    if (existing && found?.isLeaving) existing.isLeaving = true;
    if (existing && registered && isSameInstance(existing, registered)) {
      if (existing.isPrimary === registered.isPrimary) return false;
      existing.isPrimary = registered.isPrimary;
      const { instances } = this.#serviceOf(existing.application, existing.role);
      // Move it to the end, so that the latest claim to be primary is last.
      instances.delete(existing);
      instances.add(existing);
      return true;
    }
    if (existing) {
      this.#byPath.delete(path);
      this.#serviceOf(existing.application, existing.role).instances.delete(existing);
    }
    if (registered) {
      const instance = { ...registered, inFlight: 0, lastRequest: 0, failedAtMs: Number.NEGATIVE_INFINITY };
      this.#byPath.set(path, instance);
      this.#serviceOf(registered.application, registered.role).instances.add(instance);
    }
    return existing !== undefined || registered !== undefined;
  }

  paths(): string[] {
    return [...this.#byPath.keys()];
  }

  instances(): Iterable<Instance> {
    return this.#byPath.values();
  }

  /** The service for a request with this host name. */
  at(host: string): Service | undefined {
    const application = this.#domains.get(normalHostName(host));
    if (application === undefined && this.#isContested(host)) return undefined;
    return this.find(application === undefined ? servicesNamedBy(host).filter((wanted) => wanted.application !== '') : [{ application }]);
  }

  find(wanted: readonly ServiceName[]): Service | undefined {
    for (const { application, role } of wanted) {
      const roles = this.#services.get(application);
      const found = roles?.get(role ?? MAIN_ROLE) ?? (role === undefined && roles ? roles.get([...roles.keys()].sort()[0]!) : undefined);
      if (found) return found;
    }
    return undefined;
  }

  /** A team's application `example` with a role `shop` must not get the requests for another's `shop` at shop.example.org. */
  #isContested(host: string): boolean {
    const [asRole, asApplication] = servicesNamedBy(host);
    const team = asApplication && this.#teamOf(asRole!.application);
    if (!team || team === this.#teamOf(asApplication.application) || normalHostName(host).endsWith('.localhost')) return false;
    return this.find([asRole!]) !== undefined && this.#services.has(asApplication.application);
  }

  #serviceOf(application: string, role: string): MutableService {
    let roles = this.#services.get(application);
    if (!roles) this.#services.set(application, (roles = new Map()));
    let service = roles.get(role);
    if (!service) {
      const shares = this.#shares.get(application);
      const split = shares && new TrafficSplit(shares);
      service = { application, role, instances: new Set(), split, isScaled: false, requests: 0, open: 0 };
      roles.set(role, service);
    }
    return service;
  }
}

export function isSameInstance(a: InstanceRegistration, b: InstanceRegistration): boolean {
  return (
    a.application === b.application &&
    a.role === b.role &&
    a.host === b.host &&
    a.port === b.port &&
    a.pid === b.pid &&
    a.version === b.version
  );
}
