import type { Activation } from "./activation.js";
import { Baseline } from "./baseline.js";
import type { Journal } from "./journal.js";
import type { Turn } from "./turn.js";
import { unowned } from "./work.js";

const MAX_FOLLOWED = 64;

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
  #suspect?: Turn; // its task has run, and must not have changed anything
  #beforeTask?: Baseline; // if that turn is abandoned, and shares a stored state with others
  #hookHolds = false; // onActivate may have left references to the state anywhere
  #busy: Turn[] = []; // successful turns that left tasks; once it is full, it stays so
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
      activation.keep(); // a listener is no task, so its turn has not done this
    } else if (turn.abandoned && !this.#events) {
      if (this.#suspect === turn) return;
      this.undoTasks();
      this.#beforeTask = new Baseline(activation.type.codec, journal.state, new Map());
      this.#suspect = turn;
      unowned(() => queueMicrotask(() => this.undoTasks())); // before others can make changes
    } else if (this.#events || !activation.writing) {
      if (this.#suspect?.abandoned && !turn.abandoned) this.undoTasks();
      if (!journal.baseline) journal.takeBaseline();
      this.#suspect = turn;
    }
  }

  /** Only work that cannot be followed, such as a listener, is ever left with an old copy. */
  warnOfOldCopy({ name, copyTaken }: Turn): void {
    if (copyTaken === undefined) return;
    this.#log(name, "", `a listener of ${name} may hold a state that has since been replaced by a `
      + "copy, so its changes would be lost; have it read context.state each time");
  }

  /** Call this before anything reads the state. Returns whether it found a forbidden change. */
  undoTasks(): boolean {
    if (!this.#suspect) return false;
    const [turn, before] = [this.#suspect, this.#beforeTask];
    const { name } = turn;
    this.#suspect = this.#beforeTask = undefined;
    const field = this.#changedField(before);
    if (!field) return false;
    const text = `a task of ${name} changed ${field}, which was undone; have it tell a handler of `
      + "the entity instead";
    // The task may have acted for the suspended write, as the callback of a shared connection does.
    if (before && turn.mayServeOthers) this.activation.spoil(new TypeError(text));
    this.#undo(name, field, text, before);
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
    if (turn.hasTasks && this.#countBusy() < MAX_FOLLOWED) this.#busy.push(turn);
    this.undoTasks();
    if (!readOnly && !this.#events) journal.baseline = undefined;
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
    if (turn.hasTasks && !this.#events && !this.#countBusy()) this.#exchange();
  }

  /** Returns whether the activation can go on after a write that refused its call. */
  survives(turn: Turn): boolean {
    const { journal } = this;
    this.undoTasks();
    const verdict = journal.baseline?.compare(journal.state);
    const unchanged = !verdict ? journal.isUnchanged()
      : verdict === "equal" || verdict === "unknown" && !this.isHeldBy(turn);
    if (!unchanged || !turn.hasTasks || !this.isHeldBy(turn)) return unchanged;
    if (!this.#countBusy()) return this.#exchange();
    // The tasks of successful turns need this object, so those of this turn are watched instead.
    if (!journal.baseline) journal.takeBaseline();
    return journal.baseline!.compare(journal.state) === "equal";
  }

  #countBusy(): number {
    if (this.#busy.length < MAX_FOLLOWED) this.#busy = this.#busy.filter((turn) => turn.hasTasks);
    return this.#busy.length;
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

  #changedField(baseline = this.journal.baseline): string | undefined {
    const verdict = baseline?.compare(this.journal.state);
    return typeof verdict === "object" ? verdict.field : undefined;
  }

  #describe({ name, readOnly }: Turn, field: string): string {
    return readOnly ? `the query ${name} changed the state, in ${field}; move it to handlers`
      : `${name} changed ${field} outside apply, or apply is not deterministic; put all that `
        + "the change needs into an event";
  }

  #undo(method: string, field: string, text: string, baseline = this.journal.baseline): void {
    const { activation, journal } = this;
    this.#log(method, field, text);
    const repaired = baseline?.repair(journal.state);
    if (!repaired || repaired.value !== journal.state) activation.spoil(new TypeError(text));
    if (repaired) journal.state = repaired.value;
    else activation.replace();
  }

  #log(method: string, field: string, text: string): void {
    if (this.activation.type.audit.isNew(method, field)) this.activation.warn(text);
  }
}
