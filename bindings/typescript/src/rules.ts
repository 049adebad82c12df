// How strictly a value is held to its form. The writer, the builder and descriptions share this.

import { type Form, formOf, UNDECLARED } from "./shape.js";

/** A value that is moved or stored must come back as it is. */
export type Use = "sent" | "moved" | "stored";

export interface Rules {
  /** What errors call the value. */
  root: string;
  use: Use;
  form: Form;
  /** A value must fit the form. Otherwise the form only says what to rebuild where it fits. */
  strict: boolean;
  sortsSets?: boolean;
  /** As `define` has it: an unset field stays unset, and every stored value is portable. */
  defined?: boolean;
  /** A client reads this stored event, so the fields of a later release are dropped. */
  followed?: boolean;
}

export function rulesFor(root: string, use: Use, shape?: unknown, strict = false,
                         defined = false): Rules {
  return shape === undefined ? { root, use, form: UNDECLARED, strict, defined }
    : { root, use, form: formOf(shape), strict: true, defined };
}

/** Returns what nil is read as. In an optional nullable, it must differ from an unset field. */
export function noneOf(form: Form & { kind: "optional" }, rules: Rules): null | undefined {
  return rules.defined && form.none === undefined && form.item.kind === "optional"
    ? noneOf(form.item, rules) : form.none;
}

/** Whether a field that is left out is read as left out, and not as its default. */
export function staysUnset(field: Form | undefined, { defined, use }: Rules): boolean {
  return !!defined && field?.kind === "optional" && (use === "sent" || field.none === undefined);
}

/** Whether nil is read as an empty record, so that a method may get its first optional field. */
export function mayBeEmpty({ defined, use, form }: Rules): boolean {
  return !!defined && use === "sent" && form.kind === "record" && !form.rest
    && [...form.fields.values()].every(({ kind }) => kind === "optional");
}
