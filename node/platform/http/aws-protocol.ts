import { SAXParser } from 'sax';

/** The partitions of AWS that have a domain of their own, by the beginning of their regions' names. */
const DOMAINS = [
  ['cn-', 'amazonaws.com.cn'],
  ['eusc-', 'amazonaws.eu'],
  ['us-iso-', 'c2s.ic.gov'],
  ['us-isob-', 'sc2s.sgov.gov'],
  ['us-isof-', 'csp.hci.ic.gov'],
  ['eu-isoe-', 'cloud.adc-e.uk'],
] as const;

export function awsHost(service: 's3' | 'ec2', region: string): string {
  return `${service}.${region}.${DOMAINS.find(([start]) => region.startsWith(start))?.[1] ?? 'amazonaws.com'}`;
}

export interface XmlElement {
  readonly name: string;
  text: string;
  readonly children: XmlElement[];
}

export function elementAt(from: XmlElement | undefined, ...path: readonly string[]): XmlElement | undefined {
  return path.reduce((element, name) => element?.children.find((child) => child.name === name), from);
}

/** Returns the trimmed text of the element at a path, or undefined if the element is absent or empty. */
export function textAt(from: XmlElement | undefined, ...path: readonly string[]): string | undefined {
  return elementAt(from, ...path)?.text.trim() || undefined;
}

/** Parses XML and returns its root element, or undefined unless the text is a complete and well-formed document. */
export function readXmlRoot(text: string): XmlElement | undefined {
  const document: XmlElement = { name: '', text: '', children: [] };
  const open = [document];
  const parser = new SAXParser(true);
  parser.onopentag = ({ name }) => {
    const element = { name, text: '', children: [] };
    open.at(-1)?.children.push(element);
    open.push(element);
  };
  parser.onclosetag = () => void open.pop();
  parser.ontext = parser.oncdata = (piece) => void ((open.at(-1) ?? document).text += piece);
  parser.onerror = (error) => {
    throw error;
  };
  try {
    parser.write(text.trim());
  } catch {
    // The parser throws only for malformed XML, which the caller reports together with the answer.
    return undefined;
  }
  return open.length === 1 ? document.children[0] : undefined;
}
