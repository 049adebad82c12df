// Requests to the node that serves the page.

import { hexOf, parseName, showText } from "./text.js";

/** @import {Replies} from "./types.js" */

const TIMEOUT_MS = 8000;

/** A failed request. The message is safe to show. */
export class ApiError extends Error {
  /** @param {string} message @param {string} code The name of the node's error, if it gave one. */
  constructor(message, code = "") {
    super(message);
    this.code = code;
  }
}

/** The message of a failed request; any other error is a bug and is rethrown. */
export function reasonOf(/** @type {unknown} */ error) {
  if (error instanceof ApiError) return error.message;
  throw error;
}

/**
 * @template {keyof Replies} Method
 * @param {Method} method
 * @param {Record<string, string | number>} parameters Names are in the form of `showName`.
 * @param {RequestInit} options
 * @returns {Promise<Replies[Method]>}
 */
async function request(method, parameters = {}, options = {}) {
  // URLSearchParams cannot carry bytes that are not UTF-8.
  const query = Object.entries(parameters).map(([name, value]) => {
    const characters = parseName(`${value}`).map((byte) =>
      /\w/.test(String.fromCharCode(byte)) ? String.fromCharCode(byte) : `%${hexOf(byte)}`);
    return `${name}=${characters.join("")}`;
  });
  // fetch refuses a relative URL if the page's own has the token in it.
  const url = new URL(`api/${method}${query.length > 0 ? "?" : ""}${query.join("&")}`,
    location.origin + location.pathname);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(url, { ...options, cache: "no-store", signal })
    .catch((error) => {
      throw new ApiError(error.name === "TimeoutError" ? "request timed out" : "connection failed");
    });
  if (response.status === 401) throw new ApiError("the token was refused; reload the page");
  const reply = await response.json().catch(() => undefined);
  if (response.ok && reply !== undefined) return reply;
  const text = reply?.text ?? `invalid reply with HTTP status ${response.status}`;
  throw new ApiError(showText(text), reply?.error);
}

export const get = request;

/** @type {typeof request} */
export const post = (method, parameters) =>
  request(method, parameters, { method: "POST", headers: { "X-Requested-With": "console" } });
