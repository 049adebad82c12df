import type { Activation } from "./activation.js";
import type { Journal } from "./journal.js";
import type { Turn } from "./turn.js";

/**
 * Keeps a durable entity's live state equal to what its turns commit. A change by the task of a
 * successful write is committed with the next turn. One by any other task, or by any task of a type
 * with events, is undone. A large state is looked at only after a task has run, after a rejection,
 * and in a sample of calls.
 */
export class StateGuard {
  /** A task that may change the state has run since the last save. */
  unsaved = false;
  /** Counts the times that the state was exchanged for a copy. */
  copies = 0;
  #suspect?: string; // the method of a task that has run, and must not have changed anything
  #hookHolds = false; // onActivate may have left references to the state anywhere
  #hasTasks = false; // of successful writes
  readonly #events: boolean;

  constructor(private readonly activation: Activation, private readonly journal: Journal) {
    this.#events = activation.type.definition.persistence === "events";
  }

  /** Whether the turn's code may have a reference to the live state. */
  isHeldBy(turn: Turn): boolean {
    return turn.copyTaken === this.copies || this.#hookHolds;
  }

  get hasOutsideChange(): boolean {
    return this.unsaved && this.journal.mayDiffer();
  }

  /** Call this before code of a turn that has ended runs, or takes the state. */
  taskResumes(turn: Turn): void {
    const { activation, journal } = this;
    if (activation.rolledBack || activation.discarded || !this.isHeldBy(turn)) return;
    if (!this.#events && !turn.readOnly && !turn.abandoned) {
      this.undoTasks();
      journal.baseline = undefined;
      this.unsaved = true;
    } else if (this.#events || !activation.writing) {
      if (!journal.baseline) journal.takeBaseline();
      this.#suspect = turn.name;
    }
  }

  /** Call this before anything reads the state. Returns whether it found a forbidden change. */
  undoTasks(): boolean {
    const method = this.#suspect;
    if (method === undefined) return false;
    this.#suspect = undefined;
    const field = this.#changedField();
    if (!field) return false;
    this.#undo(method, field, `a task of ${method} changed ${field}, which was undone; have it `
      + "tell a handler of the entity instead");
    return true;
  }

  /** Returns whether this call is checked. */
  begin(turn: Turn): boolean {
    const { journal, activation } = this;
    const checked = activation.type.audit.samples(turn.name) || this.#testing
      || turn.readOnly && journal.isSmall || turn.request.kind === "activate";
    if (!this.#events && !turn.readOnly) {
      // A rejection must not take a task's earlier change for the handler's own.
      this.unsaved = this.hasOutsideChange;
      if (this.unsaved) journal.takeBaseline();
      else journal.baseline = undefined;
    } else if (checked && !activation.overlapping && turn.request.kind !== "activate") {
      this.#findEarlierChange();
    }
    return checked;
  }

  /** Call this when a handler or hook has returned. On a testing node, a finding throws. */
  succeeded(turn: Turn, checked: boolean): void {
    const { journal, activation: { type } } = this;
    const { name, readOnly, request } = turn;
    this.#hookHolds ||= request.kind === "activate" && this.isHeldBy(turn);
    this.#hasTasks ||= !readOnly && turn.hasTasks;
    this.undoTasks();
    if (!checked || turn.changes?.erase) return;
    const lost = !readOnly && type.codec.lostByLoad(journal.state);
    if (lost) this.#log(name, lost, `after ${name}, load would not restore ${lost}; correct it`);
    const field = (readOnly || this.#events) && this.#changedField();
    if (!field) return;
    const text = this.#describe(turn, field);
    // onActivate makes its change again after each recovery.
    if (this.#testing && request.kind !== "activate") throw new TypeError(text);
    this.#log(name, field, text);
    type.audit.distrust(name);
    journal.takeBaseline();
  }

  /** The node does not replace an entity after a query that failed or refused its call. */
  queryFailed(turn: Turn, checked: boolean): void {
    this.undoTasks();
    if (!this.isHeldBy(turn)) return;
    const field = (checked || this.#events) && this.#changedField();
    if (field) this.#undo(turn.name, field, this.#describe(turn, field));
    if (turn.hasTasks && !this.#events && !this.#hasTasks) this.#exchange();
  }

  /** Returns whether the activation can go on after a write that refused its call. */
  survives(turn: Turn): boolean {
    const { journal } = this;
    this.undoTasks();
    const verdict = journal.baseline?.compare(journal.state);
    const unchanged = !verdict ? journal.isUnchanged()
      : verdict === "equal" || verdict === "unknown" && !this.isHeldBy(turn);
    return unchanged && (!turn.hasTasks || !this.isHeldBy(turn) || this.#exchange());
  }

  /** Leaves the old object to the tasks that hold it, which needs no hook and keeps the timers. */
  #exchange(): boolean {
    if (this.#hookHolds || !this.journal.exchangeForCopy()) return false;
    this.copies++;
    return true;
  }

  /** Such a change came from a call that was not checked, or from code that no turn started. */
  #findEarlierChange(): void {
    const { journal } = this;
    const field = this.#changedField();
    if (!this.#events) {
      this.unsaved ||= journal.wasSaved && (journal.baseline ? !!field : journal.mayDiffer());
    } else if (field) {
      const text = `${field} differs from what the events give; change it only in apply`;
      if (this.#testing) return this.#undo("", field, text);
      this.#log("", field, text);
    }
    if (field || !journal.baseline) journal.takeBaseline();
  }

  get #testing(): boolean {
    return this.activation.host.testTime !== undefined;
  }

  #changedField(): string | undefined {
    const verdict = this.journal.baseline?.compare(this.journal.state);
    return typeof verdict === "object" ? verdict.field : undefined;
  }

  #describe({ name, readOnly }: Turn, field: string): string {
    return readOnly ? `the query ${name} changed the state, in ${field}; move it to handlers`
      : `${name} changed ${field} outside apply, or apply is not deterministic; put all that `
        + "the change needs into an event";
  }

  #undo(method: string, field: string, text: string): void {
    const { activation, journal } = this;
    this.#log(method, field, text);
    const repaired = journal.baseline?.repair(journal.state);
    if (!repaired || repaired.value !== journal.state) activation.spoil(new TypeError(text));
    if (repaired) journal.state = repaired.value;
    else activation.replace();
  }

  #log(method: string, field: string, text: string): void {
    if (this.activation.type.audit.isNew(method, field)) this.activation.warn(text);
  }
}
