import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';

/** A string somewhere in a message. */
export interface MessageField {
  readonly name: string;
  /** The fields of a message that has the text in this place, and nothing else. */
  readonly with: (text: string) => object;
}

const DEPTH_MAX = 4;

export function messageFields({ fields }: DescMessage, depth = 0): MessageField[] {
  return fields.flatMap((field) => {
    const below = (): MessageField[] => {
      if (field.fieldKind === 'map') return [];
      if (field.scalar === ScalarType.STRING) return [{ name: '', with: (text) => text as never }];
      return field.message && depth < DEPTH_MAX ? messageFields(field.message, depth + 1) : [];
    };
    return below().map((inner) => ({
      name: inner.name === '' ? field.name : `${field.name}.${inner.name}`,
      with: (text) => holding(field, inner.with(text)),
    }));
  });
}

function holding({ oneof, localName, fieldKind }: DescField, value: unknown): object {
  if (oneof) return { [oneof.localName]: { case: localName, value } };
  return { [localName]: fieldKind === 'list' ? [value] : value };
}
