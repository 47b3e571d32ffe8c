/* console.c - the files beside this one, put into the program by the assembler.  The Makefile knows
 * of them. */
#include "common/web/console.h"

/* clang-format off */
#define EMBED(name, path)                                                                          \
	__asm__(".section .rodata\n" #name ":\n.incbin \"" path "\"\n" #name "_end:\n.byte 0\n"    \
		".previous\n");                                                                    \
	extern const char name[], name##_end[]
/* clang-format on */

EMBED(console_html, "common/web/console.html");
EMBED(console_css, "common/web/console.css");
EMBED(console_js, "common/web/console.js");

static const struct {
	const char *path, *type, *at, *end;
} files[] = {
	{ "/console", "text/html; charset=utf-8", console_html, console_html_end },
	{ "/", "text/html; charset=utf-8", console_html, console_html_end },
	{ "/console.css", "text/css; charset=utf-8", console_css, console_css_end },
	{ "/console.js", "text/javascript; charset=utf-8", console_js, console_js_end },
};

bool console_answer(struct http_ask *a)
{
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		size_t n = (size_t)(files[i].end - files[i].at);
		struct writer w;

		if (!str_eq(a->request.path, str_of(files[i].path)))
			continue;
		writer_init(&w, a->env->bufs, n);
		writer_raw(&w, files[i].at, n);
		http_reply(a, files[i].type, &w);
		return true;
	}
	return false;
}
