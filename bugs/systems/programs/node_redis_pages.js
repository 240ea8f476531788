// A page cache in the Redis whose address is the argument. PUT stores a page, and GET returns it.
/* global process, require */
"use strict";
const http = require("node:http");
const { json } = require("node:stream/consumers");
const { promisify } = require("node:util");
const redis = require("redis");

const client = redis.createClient({
  host: process.argv[2],
  // This Redis has no data to load when it starts.
  no_ready_check: true,
  retry_strategy: () => 200,
});
client.on("error", (error) => console.error(error.message));
const get = promisify(client.get).bind(client);
const set = promisify(client.set).bind(client);

const server = http.createServer(async (request, response) => {
  try {
    if (request.method === "PUT") {
      await set(request.url, (await json(request)).value);
      response.end();
    } else {
      response.end(JSON.stringify({ value: await get(request.url) }));
    }
  } catch (error) {
    console.error(error.message);
    response.statusCode = 500;
    response.end();
  }
});
server.keepAliveTimeout = 0;
server.listen(8080, "0.0.0.0");
