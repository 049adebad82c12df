// Rules for the web console. check_javascript.py copies this file beside the installed packages.

import js from "@eslint/js";

const PARSES_HTML = ["innerHTML", "outerHTML", "insertAdjacentHTML", "setHTMLUnsafe", "srcdoc",
  "createContextualFragment", "parseFromString", "write", "writeln"];

export default [
  js.configs.recommended,
  {
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: {
      "eqeqeq": "error",
      "max-lines-per-function": ["error", 70],
      "no-console": "error",
      "no-eval": "error",
      "no-new-func": "error",
      "no-restricted-properties": [
        "error",
        ...PARSES_HTML.map((property) => ({ property, message: "User text must stay text." })),
      ],
      "no-undef": "off", // tsc checks names, and knows the browser's.
      "no-var": "error",
      "prefer-const": "error",
    },
  },
];
