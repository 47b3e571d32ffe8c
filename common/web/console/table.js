// A table that is filtered, sorted and shown a page at a time.  All three are kept in the URL.
import { button, card, el, patch } from "./dom.js";
import { count, list } from "./format.js";

const COLLATOR = new Intl.Collator("en", { numeric: true });

function compare(a, b) {
	return typeof a === "string" && typeof b === "string" ? COLLATOR.compare(a, b) : (a ?? -1) - (b ?? -1);
}

function tableCell(row, column) {
	const cell = el(`td.${column.className ?? ""}`, (column.cell ?? column.value)(row));
	cell.dataset.label = column.title;
	return cell;
}

// A column: { title, value(row) to sort by, cell(row) if it differs, className: "n" for numbers }.
// The options: { title, columns, sort: a column's title, with "-" in front for descending,
// text(row) for the filter, empty, pageRows, prefix: of its parameters, if a view has two tables }.
export class Table {
	constructor(view, options, parent = view.root) {
		Object.assign(this, { view, prefix: "", pageRows: 50, columns: [], note: "" }, options);
		this.counted = el("small");
		this.grid = el("table.rows");
		this.foot = el("div.foot");
		const filter = this.text && el("input", {
			type: "search", placeholder: "Filter  ( / )", ariaLabel: `Filter ${this.title}`,
			value: this.param("q") ?? "", spellcheck: false, oninput: () => this.change({ q: filter.value, page: "" }),
		});
		this.node = card(el("div.bar", el("h2", this.title, this.counted), filter),
			el("div.scroll", { tabIndex: 0, role: "region", ariaLabel: this.title }, this.grid), this.foot);
		parent.append(this.node);
		this.draw();
	}

	param(name) {
		return this.view.params[this.prefix + name];
	}

	change(params) {
		this.view.remember(Object.fromEntries(Object.entries(params).map(([name, value]) => [this.prefix + name, value])));
		this.draw();
	}

	show(rows, ...notes) {
		Object.assign(this, { rows, note: list("; ", ...notes) });
		this.draw();
	}

	header(column, sort) {
		const { title, value } = column, isNumber = column.className === "n", order = { [title]: "ascending", [`-${title}`]: "descending" }[sort];
		const isNextDescending = order ? order === "ascending" : isNumber;
		return el("th", { className: isNumber ? "n" : "", scope: "col", ariaSort: order ?? null },
			value ? button(title, () => this.change({ sort: (isNextDescending ? "-" : "") + title, page: "" })) : title);
	}

	selectRows(sort) {
		const word = (this.text && this.param("q") || "").trim().toLowerCase(), sign = sort[0] === "-" ? -1 : 1;
		const rows = (this.rows ?? []).filter((row) => !word || this.text(row).toLowerCase().includes(word));
		const value = this.columns.find((c) => c.title === sort.replace(/^-/, ""))?.value, first = this.columns[0]?.value;
		return value ? rows.sort((a, b) => sign * compare(value(a), value(b)) || compare(first(a), first(b))) : rows;
	}

	draw() {
		const sort = this.param("sort") || this.sort || "", rows = this.selectRows(sort), all = this.rows?.length;
		const pages = Math.ceil(rows.length / this.pageRows), page = Math.max(Math.min(parseInt(this.param("page")) || 1, pages), 1);
		const turn = (text, to) => button(text, () => this.change({ page: to }), { disabled: to < 1 || to > pages });
		patch(this.counted, this.rows && `${rows.length < all ? `${count(rows.length)} of ` : ""}${count(all)}${this.note && ` · ${this.note}`}`);
		patch(this.grid, rows.length > 0 && [
			el("thead", el("tr", this.columns.map((c) => this.header(c, sort)))),
			el("tbody", rows.slice((page - 1) * this.pageRows, page * this.pageRows)
				.map((row) => el("tr", this.columns.map((c) => tableCell(row, c))))),
		]);
		this.grid.parentNode.hidden = !rows.length;
		if (!rows.length) patch(this.foot, this.rows ? el("p.empty", all ? "Nothing matches the filter." : this.empty) : el("p.empty.loading", "Loading …"));
		else patch(this.foot, pages > 1 && [el("span.soft", `Page ${page} of ${count(pages)}`), turn("Previous", page - 1), turn("Next", page + 1)]);
	}
}

// `value` may be the key of a row's field.
export const column = (title, value, cell, className) => ({ title, value: typeof value === "string" ? (row) => row[value] : value, cell, className });
export const nameColumn = (title, value, cell) => column(title, value, cell, "name");
export const extraColumn = (className, cell) => column("", null, cell, className);
export const numberColumn = (title, key, format = count) => column(title, key, (row) => format(row[key], row), "n");
