// Other languages may store a kind of event wrapped, or without its name (lib/wire/EVENTS.md).

import { pairsOf } from "./builder.js";
import { Entries } from "./reader.js";
import type { Form, RecordForm } from "./shape.js";

const TYPE = "$type";
const VALUE = "$value";

const fieldsOf = ({ fields }: RecordForm, tag: string) =>
  [...fields.keys()].filter((key) => key !== tag);

/** Returns the name of the one member that has exactly these keys, or else has no further field. */
function nameByKeys(event: Map<unknown, unknown>, form: Form & { kind: "variant" }): unknown {
  const complete = [...form.members].map(([name, member]) =>
    ({ name, fields: fieldsOf(member, form.tag) }))
    .filter(({ fields }) => fields.every((key) => event.has(key)));
  const exact = complete.filter(({ fields }) => fields.length === event.size);
  const fits = exact.length ? exact : complete.filter(({ fields }) => fields.length);
  return fits.length === 1 ? fits[0]!.name : undefined;
}

/** Returns the event as this package would have stored it, if the form says how. */
export function inOwnForm(stored: unknown, form: Form): unknown {
  if (form.kind !== "variant" && form.kind !== "record") return stored;
  const pairs = pairsOf(stored);
  if (!pairs) return stored;
  const event = new Map(pairs);
  const tag = form.kind === "variant" ? form.tag : TYPE;
  if (form.kind === "variant" && !event.has(tag) && !event.has(TYPE)) {
    const name = nameByKeys(event, form);
    return name === undefined ? stored : new Entries([[tag, name], ...pairs], false);
  }
  if (event.size !== 2 || !event.has(TYPE) || !event.has(VALUE)) return stored;
  const [name, value] = [event.get(TYPE), event.get(VALUE)];
  const kind = form.kind === "variant" ? form.members.get(name) : form;
  if (!kind || kind.rest || kind.fields.has(VALUE)) return stored;
  const items = [value].flat();
  const fields = pairsOf(value) ?? fieldsOf(kind, tag).slice(0, items.length)
    .map((key, index): [unknown, unknown] => [key, items[index]]);
  return new Entries([[tag, name], ...fields.filter(([key]) => key !== tag)], false);
}
