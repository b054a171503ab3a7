import js from "@eslint/js";
import globals from "globals";

export default [
  // Every script but these is checked. Do not add a new one here.
  { ignores: ["**/{admin,drafts,live,long_list,rules,typed_values}.js"] },
  js.configs.recommended,
  {
    languageOptions: { sourceType: "script", globals: globals.browser },
    rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error", strict: ["error", "global"] },
  },
];
