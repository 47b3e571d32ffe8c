/* options.c - linked into every program of the asanubsan build.
 *
 * That build traps on undefined behavior.  AddressSanitizer must report the trap, with its stack:
 * otherwise a test could take a server's silent death for one of its own kills. */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the runtime's name */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
	return "handle_sigill=1:handle_sigtrap=1";
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
