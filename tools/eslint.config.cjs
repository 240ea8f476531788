// ESLint's recommended rules. The scripts of a page share one scope, so each file declares the names that it uses
// and offers, in `global` and `exported` comments.
const js = require('@eslint/js');
const globals = require('globals');

module.exports = [
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'no-var': 'error', 'one-var': ['error', 'never'], 'prefer-const': 'error' } },
  { files: ['**/*.js'], languageOptions: { sourceType: 'script', globals: globals.browser } },
];
