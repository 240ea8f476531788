// Calls the WebAssembly module; see src/exports.rs and src/calls.rs. The worker and the tools in Node.js share this file.
/* exported Simulator */

class Simulator {
  #exports;

  static async start(module) {
    return new Simulator(await WebAssembly.instantiate(module));
  }

  constructor(instance) {
    this.#exports = instance.exports;
  }

  // Throws if the module panics or runs out of memory. This instance is unusable afterwards.
  call(message) {
    const bytes = new TextEncoder().encode(JSON.stringify(message));
    this.#exports.wrack_resize(bytes.length);
    this.#buffer().set(bytes);
    try {
      this.#exports.wrack_call();
    } catch (trap) {
      throw new Error(this.#text() || `${trap.message}; the run may have needed too much memory`, { cause: trap });
    }
    return JSON.parse(this.#text());
  }

  // JavaScript takes 32-bit results as signed, but an address can be above 2 GiB.
  #buffer() {
    return new Uint8Array(this.#exports.memory.buffer, this.#exports.wrack_address() >>> 0, this.#exports.wrack_length());
  }

  #text() {
    return new TextDecoder().decode(this.#buffer());
  }
}
