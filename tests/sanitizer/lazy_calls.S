/* lazy_calls.S - a stub for each function in lazy_names.inc, for x86-64.  See lazy_libraries.c. */

/* Each stub jumps through a struct lazy_function, whose address it leaves in r11. */
.macro stub name
	.globl \name
	.hidden \name
	.type \name, @function
\name:	lea 1f(%rip), %r11
	jmp *(%r11)
	.pushsection .data
	.balign 8
1:	.quad first_call
	.asciz "\name"
	.popsection
.endm

	.text
/* None of the functions takes a floating-point argument, so only these registers are saved. */
first_call:
	.irp register, rdi, rsi, rdx, rcx, r8, r9, rax
	push %\register
	.endr
	mov %r11, %rdi
	call lazy_bind_function
	mov %rax, %r11
	.irp register, rax, r9, r8, rcx, rdx, rsi, rdi
	pop %\register
	.endr
	jmp *%r11

#include "lazy_names.inc"

	.section .note.GNU-stack, "", @progbits
