// A store of registers over HTTP. It syncs each write to a log, in the pool of threads of Node.js.

const fs = require("fs");
const http = require("http");

async function main() {
  const log = await fs.promises.open("log", "a");
  const lines = fs.readFileSync("log", "utf8").split("\n").map((line) => line.split(" "));
  const values = new Map(lines.filter((words) => words.length === 3));
  await log.sync();
  let last = Promise.resolve();
  const serve = async (request, response) => {
    const [, key, value] = request.url.split("/");
    if (value !== undefined) {
      await log.write(`\n${key} ${value} ;`);
      await log.sync();
      values.set(key, value);
    }
    response.end(values.get(key) ?? "null");
  };
  http.createServer((request, response) => (last = last.then(() => serve(request, response)))).listen(8080);
}

main();
