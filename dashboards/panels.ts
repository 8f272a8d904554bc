/** Builders for the three kinds of Grafana panels that all dashboards use: graphs, single values (`stat`) and tables. */
import type { Builder } from '@grafana/grafana-foundation-sdk/cog';
import {
  BigValueColorMode,
  BigValueGraphMode,
  GraphThresholdsStyleConfigBuilder,
  GraphThresholdsStyleMode,
  ReduceDataOptionsBuilder,
  SortOrder,
  VizLegendOptionsBuilder,
  VizTooltipOptionsBuilder,
} from '@grafana/grafana-foundation-sdk/common';
import {
  type DashboardLink,
  DashboardLinkBuilder,
  type DataTransformerConfig,
  MappingType,
  SpecialValueMatch,
  type Threshold,
  ThresholdsConfigBuilder,
  ThresholdsMode,
  type ValueMapping,
} from '@grafana/grafana-foundation-sdk/dashboard';
import { DataqueryBuilder, PromQueryFormat } from '@grafana/grafana-foundation-sdk/prometheus';
import { PanelBuilder as StatBuilder } from '@grafana/grafana-foundation-sdk/stat';
import { PanelBuilder as TableBuilder } from '@grafana/grafana-foundation-sdk/table';
import { PanelBuilder as GraphBuilder } from '@grafana/grafana-foundation-sdk/timeseries';

/** The provisioned Prometheus data source. All dashboards use the same uid. */
export const DATASOURCE = { type: 'prometheus', uid: 'feitian-prometheus' };

interface PanelOptions {
  title: string;
  /** One sentence about what it shows, and one about what indicates a problem. */
  description: string;
  /** A unit of Grafana, such as `s`, `reqps`, `bytes`, `percentunit` or `short`. */
  unit: string;
  /** Values at which the colour changes to orange and red. If `red` is lower than `orange`, low values are bad. */
  limits?: { orange?: number; red: number };
  /** Opened by a click on a value. */
  link?: Link;
}

export interface Link {
  title: string;
  /** May contain variables of the dashboard, and labels as `${__field.labels.<label>}`. */
  url: string;
}

export interface Graph extends PanelOptions {
  queries: { expression: string; legend: string }[];
  /** For metrics that are scraped less often than the others: their scrape interval. Grafana computes the window of rates from it. */
  minStep?: string;
}

/** A graph in the common style: the y-axis starts at zero, and each series is a line. */
export function graph({ title, description, unit, limits, link, queries, minStep }: Graph): GraphBuilder {
  const panel = new GraphBuilder().title(title).description(description).unit(unit).min(0).span(12).height(8).datasource(DATASOURCE);
  // The SDK's defaults are not those of a new panel in Grafana: they hide the legend and sort the tooltip.
  panel.legend(new VizLegendOptionsBuilder().showLegend(true)).tooltip(new VizTooltipOptionsBuilder().sort(SortOrder.None));
  panel.fillOpacity(8).thresholds(thresholds(limits));
  if (limits) panel.thresholdsStyle(new GraphThresholdsStyleConfigBuilder().mode(GraphThresholdsStyleMode.Dashed));
  if (link) panel.dataLinks([dataLink(link)]);
  for (const [i, { expression, legend }] of queries.entries()) {
    const target = query(i, expression).range().legendFormat(legend);
    panel.withTarget(minStep ? target.interval(minStep) : target);
  }
  return panel;
}

export interface Stat extends PanelOptions {
  expression: string;
  /** Texts for certain values, such as `{ 0: 'no leader', 1: 'leader' }`. */
  valueTexts?: Record<string, string>;
}

/** Without it, a missing value gets the colour of the lowest threshold, which is mostly green. */
const NO_DATA: ValueMapping = {
  type: MappingType.SpecialValue,
  options: { match: SpecialValueMatch.NullAndNan, result: { text: 'no data', color: 'gray' } },
};

/** A panel with the current value. Its query is instant, because over a range Grafana would show the last value of a series that has vanished. */
export function stat({ title, description, unit, limits, link, expression, valueTexts: words }: Stat): StatBuilder {
  const panel = new StatBuilder().title(title).description(description).unit(unit).span(4).height(4).datasource(DATASOURCE);
  panel.reduceOptions(new ReduceDataOptionsBuilder().calcs(['last']));
  panel.colorMode(limits ? BigValueColorMode.Background : BigValueColorMode.Value).graphMode(BigValueGraphMode.None);
  panel.thresholds(thresholds(limits));
  if (link) panel.dataLinks([dataLink(link)]);
  panel.mappings([...(words ? [valueMapping(words)] : []), NO_DATA]);
  return panel.withTarget(query(0, expression).instant());
}

export interface Table extends PanelOptions, Pick<Stat, 'valueTexts'> {
  /** A query. Each series in the result is a row. */
  expression: string;
  /** Labels that are shown as columns, in this order, with their titles. The value is the last column. */
  columns: Record<string, string>;
  value: string;
}

/** A table with a row for each current series. A click on a cell opens the link, which can use labels as `${__data.fields["<title>"]}`. */
export function table({ title, description, unit, limits, link, expression, columns, value, valueTexts }: Table): TableBuilder {
  const panel = new TableBuilder().title(title).description(description).span(24).height(8).unit(unit).datasource(DATASOURCE);
  panel.thresholds(thresholds(limits));
  if (link) panel.dataLinks([dataLink(link)]);
  if (valueTexts) panel.mappings([valueMapping(valueTexts)]);
  for (const transformation of selectColumns({ ...columns, Value: value })) panel.withTransformation(transformation);
  return panel.withTarget(query(0, expression).instant().format(PromQueryFormat.Table));
}

export interface JoinedTable extends Pick<Table, 'title' | 'description' | 'columns'> {
  /** A column each, after those of the labels. Their series are joined on the labels that all of them have. */
  values: { title: string; unit: string; expression: string }[];
  /** The links in the cells of a column, by its title. */
  links: Record<string, Link[]>;
}

/** A table with several values in each row, sorted by the first, and with links for each column. */
export function joinedTable({ title, description, columns, values, links }: JoinedTable): TableBuilder {
  // With any other unit, Grafana would format a name such as 2024 as a number, in links too.
  const panel = new TableBuilder().title(title).description(description).span(24).height(8).unit('string').datasource(DATASOURCE);
  // Grafana names the values by their queries, unless only one query has a result.
  const valueTitles = values.flatMap((value, i) =>
    [...(i === 0 ? ['Value'] : []), `Value #${refIdOf(i)}`].map((name) => [name, value.title]),
  );
  const renameByName = { ...columns, ...Object.fromEntries(valueTitles) };
  panel.withTransformation({ id: 'merge', options: {} });
  for (const transformation of selectColumns(renameByName)) panel.withTransformation(transformation);
  for (const [i, value] of values.entries()) {
    panel.withTarget(
      query(i, i === 0 ? `sort_desc(${value.expression})` : value.expression)
        .instant()
        .format(PromQueryFormat.Table),
    );
    panel.overrideByName(value.title, [{ id: 'unit', value: value.unit }]);
  }
  for (const column of Object.values(columns))
    if (links[column]?.length) panel.overrideByName(column, [{ id: 'links', value: links[column].map((link) => dataLink(link).build()) }]);
  return panel;
}

/** Transformations that keep only these fields, in this order and with these titles. */
function selectColumns(renameByName: Record<string, string>): DataTransformerConfig[] {
  const names = Object.keys(renameByName);
  return [
    { id: 'filterFieldsByName', options: { include: { names } } },
    { id: 'organize', options: { indexByName: Object.fromEntries(names.map((name, index) => [name, index])), renameByName } },
  ];
}

function valueMapping(texts: Record<string, string>): ValueMapping {
  const options = Object.fromEntries(Object.entries(texts).map(([value, text], index) => [value, { text, index }]));
  return { type: 'value', options } as ValueMapping;
}

const refIdOf = (index: number): string => String.fromCharCode(65 + index);

function query(index: number, expression: string): DataqueryBuilder {
  return new DataqueryBuilder().refId(refIdOf(index)).expr(expression);
}

/** Removes the `placement` of a link or an annotation, which the SDK always sets to the controls menu. Without it, Grafana shows it above the panels. */
export function withoutPlacement<T extends { placement?: unknown }>(builder: Builder<T>): Builder<Omit<T, 'placement'>> {
  const { placement: _, ...built } = builder.build();
  return { build: () => built };
}

function dataLink({ title, url }: Link): Builder<DashboardLink> {
  return withoutPlacement(new DashboardLinkBuilder(title).url(url).targetBlank(true));
}

function thresholds(limits: PanelOptions['limits']): ThresholdsConfigBuilder {
  return new ThresholdsConfigBuilder().mode(ThresholdsMode.Absolute).steps(limits ? steps(limits) : [{ value: null, color: 'green' }]);
}

/** Each step sets the colour from its value upwards. The first one has no value and applies from the lowest value on. */
function steps({ orange, red }: { orange?: number; red: number }): Threshold[] {
  if (orange === undefined || orange < red) {
    return [
      { value: null, color: 'green' },
      ...(orange === undefined ? [] : [{ value: orange, color: 'orange' }]),
      { value: red, color: 'red' },
    ];
  }
  return [
    { value: null, color: 'red' },
    { value: red, color: 'orange' },
    { value: orange, color: 'green' },
  ];
}
