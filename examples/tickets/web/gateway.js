// Asks, queries and watches through the gateway that served the page.

const ATTEMPTS = 10;
const PAUSE_MS = 1000;
const TRANSIENT = [429, 502, 503, 504];

export class Problem extends Error {
  /**
   * @param {{status: number, code: string, detail: string, name?: string, details?: any}} body
   * @param {string | null} retryAfter in seconds
   */
  constructor(body, retryAfter = null) {
    super(body.name ? `${body.name.replaceAll("_", " ")}: ${body.details}` : body.detail);
    this.status = body.status;
    this.pauseMs = Number(retryAfter) * 1000 || PAUSE_MS;
    // A restarted broker may not know a type until its worker is back.
    this.transient = TRANSIENT.includes(body.status) || body.code === "no_such_type";
  }
}

/** @param {string} token */
export const signIn = (token) => sessionStorage.setItem("token", token);

export const randomId = () => Array.from(crypto.getRandomValues(new Uint8Array(16)),
  (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {string[]} parts */
const pathOf = (parts) => `/v1/${parts.map(encodeURIComponent).join("/")}`;

/** @param {unknown} error */
const isFinal = (error) => error instanceof Problem && !error.transient;

/**
 * The random part keeps browsers that were refused together from coming back together.
 * @param {unknown} error
 */
function pause(error) {
  const least = error instanceof Problem ? error.pauseMs : PAUSE_MS;
  return new Promise((resolve) => setTimeout(resolve, least * (1 + Math.random() / 2)));
}

/** @param {string} url @param {RequestInit} options */
async function send(url, options) {
  const headers = new Headers(options.headers);
  const token = sessionStorage.getItem("token");
  if (token) headers.set("Authorization", `Bearer ${token}`);
  const response = await fetch(url, { ...options, headers, cache: "no-store" });
  if (!response.ok) throw new Problem(await response.json(), response.headers.get("Retry-After"));
  return response;
}

/** @param {string} url @param {RequestInit} options */
async function retried(url, options = {}) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await (await send(url, options)).json();
    } catch (error) {
      if (isFinal(error) || attempt === ATTEMPTS) throw error;
      await pause(error);
    }
  }
}

/**
 * All attempts have the same key, so the call takes effect at most once.
 * @param {string[]} target the type, id and method
 * @param {unknown} payload
 */
export const ask = (target, payload) => retried(pathOf(target), {
  method: "POST",
  headers: { "Content-Type": "application/json", "Idempotency-Key": randomId() },
  body: JSON.stringify(payload),
});

/**
 * @param {string} type
 * @param {Record<string, string>} parameters
 * @returns {Promise<{id: string, view: any}[]>} the rows of all pages
 */
export async function query(type, parameters) {
  const search = new URLSearchParams(parameters);
  const rows = [];
  for (;;) {
    const page = await retried(`${pathOf([type])}?${search}`);
    rows.push(...page.rows);
    if (!page.next) return rows;
    search.set("after", page.next);
  }
}

/** @param {Response} response an event stream */
async function* valuesOf(response) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk; (chunk = await reader?.read()) && !chunk.done;) {
    const events = (rest + chunk.value).split("\n\n");
    rest = events.pop() ?? "";
    for (const lines of events.map((event) => event.split("\n"))) {
      const data = lines.find((line) => line.startsWith("data:"))?.slice("data:".length);
      if (data && lines.includes("event: error")) throw new Problem(JSON.parse(data));
      if (data) yield JSON.parse(data);
    }
  }
}

/**
 * Yields the method's results until the signal, and reconnects by itself. It uses fetch, because
 * EventSource cannot send the token in a header.
 * @param {string[]} target the type, id and method
 * @param {AbortSignal} signal
 * @param {() => void} disconnected
 */
export async function* watch(target, signal, disconnected = () => {}) {
  const headers = { Accept: "text/event-stream" };
  while (!signal.aborted) {
    let failure;
    try {
      yield* valuesOf(await send(pathOf(target), { headers, signal }));
    } catch (error) {
      if (signal.aborted) return;
      if (isFinal(error)) throw error;
      failure = error;
    }
    disconnected();
    await pause(failure);
  }
}
