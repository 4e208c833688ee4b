// Creates a package through the generated client, and reads it back. Its argument is the URL of a node.
import createClient from "openapi-fetch";
import type { paths } from "./api.js";

declare const process: { argv: string[] };

const pm = createClient<paths>({ baseUrl: process.argv[2]! });
const created = await pm.POST("/api/v1/packages", { body: { name: "notes" } });
console.log(created.response.status);

const { data } = await pm.GET("/api/v1/packages/{name}", { params: { path: { name: "notes" } } });
console.log(data?.name);
