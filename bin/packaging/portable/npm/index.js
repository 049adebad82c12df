"use strict";

const { join } = require("node:path");
const { bin } = require("./package.json");

exports.programPath = function programPath(name) {
  if (!Object.hasOwn(bin, name)) {
    throw new RangeError(`unknown program ${JSON.stringify(name)}; use shardbusd or shardbusctl`);
  }
  return join(__dirname, bin[name]);
};
