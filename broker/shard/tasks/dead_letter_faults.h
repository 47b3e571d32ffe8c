/* dead_letter_faults.h - the reasons why this broker cannot write dead letters, for health.
 * Any shard reports and withdraws them; equal sentences are one fault. */
#pragma once
#include "common/meta/health/findings.h"

#define DEAD_LETTER_FAULT_BYTES 800

struct dead_letter_fault;
struct dead_letter_faults *dead_letter_faults_new(void);
void dead_letter_faults_free(struct dead_letter_faults *); /* NULL is fine */

/* Replaces the caller's *fault, which is NULL at first; a NULL sentence withdraws it.  Returns
 * whether the sentence is new on this broker. */
bool dead_letter_faults_set(struct dead_letter_faults *, struct dead_letter_fault **fault,
			    const char *sentence);
void dead_letter_faults_report(struct dead_letter_faults *, struct arena *, Weir__NodeFindings *);
