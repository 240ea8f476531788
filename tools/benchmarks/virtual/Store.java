// A store of registers over HTTP, with a pool of threads. It syncs each write to a log.

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.*;
import java.net.InetSocketAddress;
import java.nio.file.*;
import java.util.HashMap;
import java.util.concurrent.Executors;

public class Store {
    static final HashMap<String, String> values = new HashMap<>();
    static FileOutputStream log;

    static synchronized String execute(String[] words) throws IOException {
        if (words.length == 3) {
            log.write(("\n" + words[1] + " " + words[2] + " ;").getBytes());
            log.getFD().sync();
            values.put(words[1], words[2]);
        }
        return values.getOrDefault(words[1], "null");
    }

    static void serve(HttpExchange exchange) throws IOException {
        byte[] body = execute(exchange.getRequestURI().getPath().split("/")).getBytes();
        exchange.sendResponseHeaders(200, body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    public static void main(String[] arguments) throws IOException {
        log = new FileOutputStream("log", true);
        for (String line : Files.readAllLines(Path.of("log"))) {
            String[] words = line.split(" ");
            if (words.length == 3) values.put(words[0], words[1]);
        }
        log.getFD().sync();
        HttpServer server = HttpServer.create(new InetSocketAddress(8080), 128);
        server.createContext("/", Store::serve);
        server.setExecutor(Executors.newFixedThreadPool(4));
        server.start();
    }
}
