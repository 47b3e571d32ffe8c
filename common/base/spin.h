/* spin.h - a spin lock for a few loads and stores that several threads share.  Code that holds it
 * must not wait, allocate much or call back. */
#pragma once
#include <stdatomic.h>

static inline void spin_lock(atomic_flag *busy)
{
	while (atomic_flag_test_and_set_explicit(busy, memory_order_acquire))
		;
}

static inline void spin_unlock(atomic_flag *busy)
{
	atomic_flag_clear_explicit(busy, memory_order_release);
}
