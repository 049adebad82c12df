// Makes user text safe to read: nothing in it is invisible or reorders its surroundings.

/** @import {Bytes} from "./types.js" */

const HIDDEN = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/gu;
const ESCAPE = /(\\\\|\\x[0-9a-fA-F]{2}|\\u\{[0-9a-fA-F]{1,6}\})/;

/** @param {number} byte */
export const hexOf = (byte) => byte.toString(16).padStart(2, "0");

/** @param {string} character */
function escapeCharacter(character) {
  const code = character.codePointAt(0) ?? 0;
  return code < 0x80 ? `\\x${hexOf(code)}` : `\\u{${code.toString(16)}}`;
}

/** @param {string} hex @param {(ascii: string) => string} showAscii */
function showBinary(hex, showAscii) {
  return hex.replace(/../g, (pair) => {
    const byte = parseInt(pair, 16);
    return byte < 0x80 ? showAscii(String.fromCharCode(byte)) : `\\x${pair}`;
  });
}

/** Shows a message, such as an error. @param {Bytes} value @returns {string} */
export function showText(value) {
  if (typeof value !== "string") return showBinary(value.$bin, showText);
  return value.replace(HIDDEN, escapeCharacter);
}

/**
 * Shows an id or a name. Different values give different text, and `parseName` is the inverse.
 * @param {Bytes} value
 */
export function showName(value) {
  const show = (/** @type {string} */ text) => showText(text.replaceAll("\\", "\\\\"));
  const shown = typeof value === "string" ? show(value) : showBinary(value.$bin, show);
  return shown.replace(/^ | $|(?<= ) /g, escapeCharacter);
}

/** Gives the bytes of a name. A backslash that starts no escape is kept. @param {string} text */
export function parseName(text) {
  const encode = (/** @type {string} */ part) => [...new TextEncoder().encode(part)];
  return text.split(ESCAPE).flatMap((part, index) => {
    if (index % 2 === 0) return encode(part);
    if (part[1] === "\\") return encode("\\");
    if (part[1] === "x") return [parseInt(part.slice(2), 16)];
    const code = parseInt(part.slice(3), 16);
    return encode(code > 0x10ffff ? part : String.fromCodePoint(code));
  });
}

/** Orders node-2 before node-10. */
export const byName = new Intl.Collator("en", { numeric: true }).compare;
