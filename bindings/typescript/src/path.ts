import { inspect } from "node:util";
import { invalid } from "./checks.js";
import { type ErrorCode, ShardbusError } from "./errors.js";
import type { Form } from "./shape.js";

const SHOWN_STEPS = 16;
/** Where a remedy sends the reader for the declaration of stored data. */
export const SHAPES = "state or events (with defineEntity, in stateShape or eventShape)";

function step(key: unknown): string {
  return typeof key === "string" && /^[A-Za-z_$][\w$]{0,63}$/.test(key) ? `.${key}`
    : `[${inspect(key, { maxStringLength: 40, maxArrayLength: 4, depth: 0 })}]`;
}

/** The position within a value, for errors such as "state.lines[3].qty is ...". */
export class Path {
  readonly keys: unknown[] = [];

  constructor(private readonly root: string, private readonly code: ErrorCode) {}

  error(value: unknown, remedy: string, ...further: unknown[]): ShardbusError {
    const steps = [...this.keys, ...further].map(step);
    // An error's text is cut at 1 KiB, and the remedy comes last.
    if (steps.length > SHOWN_STEPS) steps.splice(SHOWN_STEPS / 2, steps.length - SHOWN_STEPS, "..");
    const { text } = invalid(this.root + steps.join(""), value, "");
    return new ShardbusError(this.code, (text.length > 500 ? `${text.slice(0, 500)}...; ` : text)
      + remedy);
  }
}

/** Names the field that a path leads into, such as ".cart.lines", without positions within it. */
export function fieldOf(keys: unknown[], root: Form): string {
  let field = "";
  let form: Form | undefined = root;
  for (const key of keys) {
    form = form.kind === "record" ? form.fields.get(key as string) : undefined;
    if (form || !field && typeof key === "string") field += step(key);
    if (!form) break;
  }
  return field;
}

export function declaredAs(form: Form): string {
  return "it is declared as " + (form.kind === "enum" ? `one of ${form.members.join(", ")}`
    : form.kind === "tuple" ? `a tuple of ${form.items.length}`
    : form.kind === "variant" ? `having a ${form.tag} of ${[...form.members.keys()].join(" or ")}`
    : form.kind);
}
