// A session of the JavaScript library jmap-jam. jmap_clients.py runs it, and
// delivers the mail that it expects. The library's EventSource sends no
// credentials, so it polls for changes.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { JamClient } from "jmap-jam";

const { JMAP_HOST, JMAP_TOKEN, JMAP_USER, JMAP_TO, JMAP_BCC } = process.env;
const ATTACHMENT = Uint8Array.from({ length: 256 }, (_, at) => at);
const WAIT_MS = 60000;

const jam = new JamClient({
	sessionUrl: `http://${JMAP_HOST}/.well-known/jmap`,
	bearerToken: JMAP_TOKEN,
});
const accountId = await jam.getPrimaryAccount();

async function call(name, args, options) {
	const [result] = await jam.request([name, { accountId, ...args }], options);
	for (const key of ["notCreated", "notUpdated", "notDestroyed"])
		assert.deepEqual(result[key] ?? {}, {}, JSON.stringify(result));
	return result;
}

async function mailbox(role) {
	return (await call("Mailbox/get")).list.find((one) => one.role === role);
}

async function search(filter) {
	return (await call("Email/query", { filter })).ids;
}

// Returns the id of the invoice.
async function read(inbox) {
	assert.deepEqual(
		[inbox.totalEmails, inbox.unreadEmails, inbox.totalThreads], [3, 3, 2]);
	const [{ query, threads, emails }] = await jam.requestMany((t) => {
		const query = t.Email.query({
			accountId, filter: { inMailbox: inbox.id }, collapseThreads: true,
			sort: [{ property: "receivedAt", isAscending: false }],
			calculateTotal: true,
		});
		const newest = t.Email.get({
			accountId, ids: query.$ref("/ids"), properties: ["threadId"],
		});
		const threads = t.Thread.get({
			accountId, ids: newest.$ref("/list/*/threadId"),
		});
		const emails = t.Email.get({
			accountId, ids: threads.$ref("/list/*/emailIds"),
			fetchTextBodyValues: true,
		});
		return { query, newest, threads, emails };
	});
	assert.equal(query.total, 2);
	assert.deepEqual(threads.list.map((one) => one.emailIds.length).sort(), [1, 2]);
	const invoice = emails.list.find((one) => one.hasAttachment);
	assert.equal(invoice.subject, "Grüße");
	assert.deepEqual(invoice.from, [{ name: "Ann", email: "ann@example.com" }]);
	assert.equal(invoice.bodyValues[invoice.textBody[0].partId].value,
		"The invoice for Zoë is attached.\n");
	const [part] = invoice.attachments;
	const download = await jam.downloadBlob({
		accountId, blobId: part.blobId, mimeType: part.type, fileName: part.name,
	});
	assert.deepEqual(new Uint8Array(await download.arrayBuffer()), ATTACHMENT);
	return invoice.id;
}

async function find(invoice) {
	assert.deepEqual(await search({ text: "invoice" }), [invoice]);
	assert.deepEqual(await search({
		operator: "NOT", conditions: [{ subject: "lunch" }],
	}), [invoice]);
	assert.deepEqual(await search({ body: "dinner" }), []);
	const filter = { body: "harbour" };
	const { list } = await call("SearchSnippet/get", {
		filter, emailIds: await search(filter),
	});
	assert.match(list[0].preview, /<mark>harbour<\/mark>/);
}

async function file(invoice) {
	const { created } = await call("Mailbox/set", {
		create: { bills: { name: "Bills" } },
	});
	await call("Email/set", { update: { [invoice]: {
		mailboxIds: { [created.bills.id]: true },
		keywords: { $seen: true, $flagged: true },
	} } });
	assert.deepEqual(
		await search({ inMailbox: created.bills.id, hasKeyword: "$flagged" }),
		[invoice]);
}

// The user gets a copy. Returns the id of the sent message.
async function send() {
	const identity = (await call("Identity/get")).list.find(
		(one) => one.email === JMAP_USER);
	const type = "application/octet-stream";
	const { blobId } = await jam.uploadBlob(
		accountId, new Blob([ATTACHMENT], { type }));
	const { created: { draft } } = await call("Email/set", { create: { draft: {
		mailboxIds: { [(await mailbox("drafts")).id]: true },
		keywords: { $draft: true },
		from: [{ email: JMAP_USER }], to: [{ email: JMAP_TO }],
		cc: [{ email: JMAP_USER }], bcc: [{ email: JMAP_BCC }],
		subject: "Paid, Zoë",
		bodyValues: { text: { value: "It is paid." } },
		bodyStructure: { type: "multipart/mixed", subParts: [
			{ partId: "text", type: "text/plain" },
			{ blobId, type, name: "invoice.bin", disposition: "attachment" },
		] },
	} } });
	const { created } = await call("EmailSubmission/set", {
		create: { mail: { emailId: draft.id, identityId: identity.id, envelope: {
			mailFrom: { email: JMAP_USER },
			rcptTo: [JMAP_TO, JMAP_USER, JMAP_BCC].map((email) => ({ email })),
		} } },
		onSuccessUpdateEmail: { "#mail": {
			mailboxIds: { [(await mailbox("sent")).id]: true },
			"keywords/$draft": null,
		} },
	}, { using: ["urn:ietf:params:jmap:mail"] });
	assert.ok(created.mail.id);
	return draft.id;
}

// Only the changes since `state` lead to the delivered copy. Returns its id.
async function follow(state, invoice, sent) {
	const created = new Set(), updated = new Set();
	for (const end = Date.now() + WAIT_MS; created.size < 2; await sleep(100)) {
		assert.ok(Date.now() < end, "the copy does not arrive");
		const changes = await call("Email/changes", { sinceState: state });
		assert.deepEqual(changes.destroyed, []);
		changes.created.forEach((id) => created.add(id));
		changes.updated.forEach((id) => updated.add(id));
		state = changes.newState;
	}
	assert.deepEqual([...updated].filter((id) => !created.has(id)), [invoice]);
	assert.ok(created.delete(sent));
	return [...created][0];
}

// Applies Email/queryChanges to an earlier result.
async function update(view, before) {
	const { removed, added } = await call("Email/queryChanges", {
		...view, sinceQueryState: before.queryState,
	});
	const ids = before.ids.filter((id) => !removed.includes(id));
	for (const { id, index } of added)
		ids.splice(index, 0, id);
	return ids;
}

const inbox = await mailbox("inbox");
const view = { filter: { inMailbox: inbox.id }, sort: [{ property: "size" }] };
const before = await call("Email/query", view);
const { state } = await call("Email/get", { ids: [] });
const invoice = await read(inbox);
await find(invoice);
await file(invoice);
const copy = await follow(state, invoice, await send());
const { ids } = await call("Email/query", view);
assert.ok(ids.includes(copy) && !ids.includes(invoice));
assert.deepEqual(await update(view, before), ids);
