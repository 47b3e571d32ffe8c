/* console.c - the files of the folder console, which the assembler puts into the program.  A new
 * file needs a line in FILES. */
#include "common/web/console.h"

#include "common/base/text.h"

/* clang-format off */
#define SCRIPT(X, name) X(name##_js, "/console/" #name ".js", #name ".js")
#define FILES(X)                                                                                   \
	X(main_js, "/console.js", "main.js")                                                       \
	X(base_css, "/console.css", "base.css")                                                    \
	X(index_html, "/console", "index.html")                                                    \
	X(overview_css, "/console/overview.css", "overview.css")                                   \
	X(views_css, "/console/views.css", "views.css")                                            \
	SCRIPT(X, access)                                                                          \
	SCRIPT(X, action)                                                                          \
	SCRIPT(X, api)                                                                             \
	SCRIPT(X, brokers)                                                                         \
	SCRIPT(X, chart)                                                                           \
	SCRIPT(X, configs)                                                                         \
	SCRIPT(X, dom)                                                                             \
	SCRIPT(X, form)                                                                            \
	SCRIPT(X, format)                                                                          \
	SCRIPT(X, groups)                                                                          \
	SCRIPT(X, message)                                                                         \
	SCRIPT(X, messages)                                                                        \
	SCRIPT(X, metadata_log)                                                                    \
	SCRIPT(X, mirrors)                                                                         \
	SCRIPT(X, overview)                                                                        \
	SCRIPT(X, partition)                                                                       \
	SCRIPT(X, reset)                                                                           \
	SCRIPT(X, scan)                                                                            \
	SCRIPT(X, table)                                                                           \
	SCRIPT(X, timeline)                                                                        \
	SCRIPT(X, topics)                                                                          \
	SCRIPT(X, transactions)                                                                    \
	SCRIPT(X, ui)                                                                              \
	SCRIPT(X, view)

#define EMBED(name, path, file)                                                                    \
	__asm__(".section .rodata\nconsole_" #name ":\n.incbin \"common/web/console/" file "\"\n"  \
	        "console_" #name "_end:\n.byte 0\n.previous\n");                                   \
	extern const char console_##name[], console_##name##_end[];
#define ROW(name, path, file) { path, console_##name, console_##name##_end },

FILES(EMBED)

static const struct {
	const char *path, *at, *end;
} files[] = { FILES(ROW) };
/* clang-format on */

static const char *find_type(struct str path)
{
	if (str_has_suffix(path, STR(".js")))
		return "text/javascript; charset=utf-8";
	return str_has_suffix(path, STR(".css")) ? "text/css; charset=utf-8"
						 : "text/html; charset=utf-8";
}

bool console_answer(struct http_ask *a)
{
	struct str path = str_eq(a->request.path, STR("/")) ? STR("/console") : a->request.path;

	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		size_t n = (size_t)(files[i].end - files[i].at);
		struct writer w;

		if (!str_eq(path, str_of(files[i].path)))
			continue;
		writer_init(&w, a->env->bufs, n);
		writer_raw(&w, files[i].at, n);
		http_reply(a, find_type(path), &w);
		return true;
	}
	return false;
}
