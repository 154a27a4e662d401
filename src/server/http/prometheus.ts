// The text format of Prometheus.

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

type Labels = Readonly<Record<string, string>>;
/** The values of a metric, each with its labels; null if unknown. */
export type Samples = readonly (readonly [Labels, number | null])[];

export interface MetricFamily {
  readonly name: string;
  readonly type: 'gauge' | 'counter';
  readonly help: string;
}

export const samplesOf = (found: number | null | Samples): Samples =>
  typeof found === 'object' && found !== null ? found : [[{}, found]];

/** The lines of one metric. Unknown values are left out. */
export function familyText({ name, type, help }: MetricFamily, samples: Samples): string {
  const lines = samples.flatMap(([labels, value]) => {
    const text = labelsText(labels);
    return value === null ? [] : `${name}${text && `{${text}}`} ${value}\n`;
  });
  return lines.length === 0
    ? ''
    : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`;
}

const ESCAPES: Readonly<Record<string, string>> = { '\\': '\\\\', '"': '\\"', '\n': '\\n' };

const labelsText = (labels: Labels): string =>
  Object.entries(labels)
    .map(([name, value]) => `${name}="${value.replace(/[\\"\n]/g, (char) => ESCAPES[char]!)}"`)
    .join(',');
