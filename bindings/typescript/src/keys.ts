// ZeroMQ certificates. No error here may quote a file's content.

import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { invalid } from "./checks.js";
import { describe, ShardbusError } from "./errors.js";

export interface Curve {
  curvePublicKey: string;
  curveSecretKey: string;
  curveServerKey: string;
}

const Z85 = "[0-9a-zA-Z.\\-:+=^!/*?&<>()[\\]{}@%$#]{40}";

function attempt<Result>(option: string, path: string, action: () => Result): Result {
  try {
    return action();
  } catch (error) {
    throw invalid(option, path, `it cannot be read (${describe(error)})`);
  }
}

function readKey(option: string, path: string, field: "public" | "secret"): string {
  const content = attempt(option, path, () => readFileSync(path, "latin1"));
  if (option === "serverKey" && /^\s*secret-key\s*=/m.test(content)) {
    throw invalid(option, path, "it is a secret certificate; give the node's public .key file");
  }
  const key = new RegExp(`^\\s*${field}-key\\s*=\\s*(["']?)(${Z85})\\1\\s*$`, "m").exec(content);
  if (key?.[2]) return key[2];
  const suffix = option === "clientKey" ? ".key_secret" : ".key";
  throw invalid(option, path, `it has no ${field} key; use a ${suffix} file of shardbusctl keygen`);
}

function isPath(value: unknown): value is string {
  return typeof value === "string"
    && (existsSync(value) || !new RegExp(`^${Z85}$|secret-key\\s*=`).test(value));
}

/** Returns the socket options for each known server key; none if neither path is given. */
export function loadKeys(clientKey?: string, serverKey?: string): Curve[] {
  if (clientKey === undefined && serverKey === undefined) return [];
  if (!isPath(clientKey) || !isPath(serverKey)) {
    throw new ShardbusError("invalid_argument",
      "give both clientKey and serverKey, as paths of certificates and not as the keys themselves");
  }
  const files = attempt("serverKey", serverKey, () => statSync(serverKey).isDirectory()
    ? readdirSync(serverKey).filter((name) => name.endsWith(".key")).sort()
      .map((name) => join(serverKey, name))
    : [serverKey]);
  if (!files.length) throw invalid("serverKey", serverKey, "put the nodes' .key files there");
  const curvePublicKey = readKey("clientKey", clientKey, "public");
  const curveSecretKey = readKey("clientKey", clientKey, "secret");
  return files.map((file) =>
    ({ curvePublicKey, curveSecretKey, curveServerKey: readKey("serverKey", file, "public") }));
}
