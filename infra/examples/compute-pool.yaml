# A pool of compute hosts on Kubernetes. docs/containers.md says what it needs, and how far it was tried.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: feitian-compute
spec:
  replicas: 3
  selector:
    matchLabels: { app: feitian-compute }
  template:
    metadata:
      labels: { app: feitian-compute }
    spec:
      # Programs get up to 30 s to save. Then the host stops its roles and leaves the cluster.
      terminationGracePeriodSeconds: 90
      # Jobs could read the token of the service account.
      automountServiceAccountToken: false
      # A Service whose name begins with "feitian" would set variables named FEITIAN_….
      enableServiceLinks: false
      containers:
        - name: host
          image: registry.example.com/feitian:0.6.0
          # Replace 10.0.0.1 with the addresses of your control hosts, separated by commas.
          args: [join, 10.0.0.1, --compute, --foreground, --dir, /compute, --label, pool=kubernetes]
          # The sandbox and the firewall need both.
          securityContext:
            privileged: true
            runAsUser: 0
          resources:
            # Jobs get what the pod requests. The limit adds memory for Feitian's own processes.
            requests: { cpu: '4', memory: 8Gi }
            limits: { memory: 10Gi }
          env:
            - name: FEITIAN_JOIN_TOKEN
              valueFrom:
                secretKeyRef: { name: feitian-compute, key: token }
            # These two are --cpu and --memory. Without them, the host would offer the CPUs and half the memory of the whole node.
            - name: FEITIAN_CPU
              valueFrom:
                resourceFieldRef: { resource: requests.cpu, divisor: '1' }
            - name: FEITIAN_MEMORY_MIB
              valueFrom:
                resourceFieldRef: { resource: requests.memory, divisor: 1Mi }
