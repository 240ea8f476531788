// Starts the playground's WebAssembly module in Node.js, with the script that the page's worker uses.
const fs = require('node:fs');
const vm = require('node:vm');
/* global __dirname, WebAssembly */

const script = fs.readFileSync(`${__dirname}/../../harness/play/playground/web/simulator.js`, 'utf8');
const Simulator = vm.runInThisContext(`${script}\nSimulator`);

module.exports.start = async bytes => Simulator.start(await WebAssembly.compile(bytes));
