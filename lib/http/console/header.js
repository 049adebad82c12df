// The page header and the notices under it: what is wrong, and whether the figures are current.

import { KeyedList, create, find, setAttributes, setText } from "./dom.js";
import { clock, some } from "./format.js";
import { problemsOf } from "./problems.js";
import { showName, showText } from "./text.js";

/** @import {Cluster} from "./cluster.js" */
/** @import {Notice, Tone} from "./types.js" */

/** @param {Cluster} cluster @returns {Generator<Notice>} */
function* noticesOf({ membership, status, joined, unreachable, traffic, owners }) {
  if (membership.error) {
    const age = status ? ` The figures are from ${clock(membership.time)}.` : "";
    const text = `The node does not answer (${membership.error}). Retrying.${age}`;
    yield { topic: "connection", tone: "bad", text };
    return;
  }
  if (!status) return;
  if (!status.ready) {
    const text = `This node is ${joined ? "not ready" : "in no cluster"}: ${showText(status.why)}`;
    yield { topic: "readiness", tone: joined ? "warn" : "bad", text };
  }
  if (!joined) return;
  if (unreachable.length > 0) {
    const text = `No answer from ${some(unreachable.map(showName))}. The figures are incomplete.`;
    yield { topic: "unreachable", tone: "warn", text };
  }
  const missing = traffic.value?.missing.filter((name) => !unreachable.includes(name)) ?? [];
  if (missing.length > 0) {
    const text = `No traffic figures from ${some(missing.map(showName))}: ` +
      "too slow to answer, or too old a version.";
    yield { topic: "missing", tone: "warn", text };
  }
  if (traffic.error) {
    yield { topic: "traffic", tone: "warn", text: `Traffic is out of date: ${traffic.error}` };
  }
  if (owners.error) {
    yield { topic: "owners", tone: "warn", text: `Shard owners are out of date: ${owners.error}` };
  }
}

/** @param {Cluster} cluster @param {boolean} paused @returns {[Tone, string]} */
function connectionOf({ membership, status, joined }, paused) {
  if (paused) return ["plain", "Paused"];
  if (membership.error) return ["bad", "Unreachable"];
  if (!status) return ["plain", "Connecting"];
  return joined ? ["good", "Live"] : ["bad", "No cluster"];
}

export class Header {
  #notices = new KeyedList(find("#notices"), (/** @type {Notice} */ { topic }) => topic, () => {
    const element = create("p", { class: "notice" });
    const show = (/** @type {Notice} */ { tone, text }) => {
      setAttributes(element, { "data-tone": tone });
      setText(element, text);
    };
    return { element, show };
  });

  /** @param {Cluster} cluster @param {boolean} paused */
  show(cluster, paused) {
    const [tone, word] = connectionOf(cluster, paused);
    setAttributes(find("#connection"), { "data-tone": tone });
    setText(find("#connection"), word);
    setText(find("#pause"), paused ? "Resume" : "Pause");
    this.#notices.show([...(cluster.joined ? problemsOf(cluster) : []), ...noticesOf(cluster)]);
    find("main").style.setProperty("--notices", `${find("#notices").childElementCount}`);
    find("main").classList.toggle("outdated", !cluster.joined);
    if (!cluster.status) return;
    const name = showName(cluster.status.cluster);
    setText(find("#cluster-name"), name);
    setText(find("#serving-node"), `via ${showName(cluster.status.node)}`);
    setText(find("title"), `${name} · shardbus`);
  }
}
