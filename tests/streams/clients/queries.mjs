// Queries, a transaction and a feed through node-postgres. The argument is the server's URL.
import assert from "node:assert/strict";
import pg from "pg";
import Cursor from "pg-cursor";

const pool = new pg.Pool({ connectionString: process.argv[2] });
await pool.query("CREATE TABLE parcels (id int PRIMARY KEY, label text, sent timestamptz, facts jsonb)");
const parcel = { id: 1, label: "é'\"", sent: new Date("2024-05-06T07:08:09.123Z"), facts: { kg: 2 } };
const inserted = await pool.query("INSERT INTO parcels VALUES ($1, $2, $3, $4) RETURNING *", Object.values(parcel));
assert.deepEqual(inserted.rows, [parcel]);
const named = { name: "by_label", text: "SELECT id FROM parcels WHERE label = ANY($1)" };
assert.equal((await pool.query({ ...named, values: [["x", parcel.label, null]] })).rowCount, 1);
assert.equal((await pool.query({ ...named, values: [[]] })).rowCount, 0);
await assert.rejects(pool.query("INSERT INTO parcels (id) VALUES ($1)", [1]), { code: "23505" });

const client = await pool.connect();
await client.query("BEGIN");
await client.query("DELETE FROM parcels");
await client.query("ROLLBACK");
const feed = client.query(new Cursor("SELECT diff::int, id FROM changes(parcels)"));
assert.deepEqual(await feed.read(100), [{ diff: 1, id: 1 }]);
await pool.query("DELETE FROM parcels WHERE id = $1", [1]);
assert.deepEqual(await feed.read(100), [{ diff: -1, id: 1 }]);
await feed.close();
client.release();
await pool.end();
console.log("done");
