/* bit_flip.h - the fault that corrupts one bit of a replica, where Weir promises to find it: in a
 * follower's closed segment, or in the unsynced records of a broker that crashes. */
#pragma once
#include "controller/cli/chaos/faults/fault.h"

enum fault_result bit_flip_inject(struct fault *);
enum fault_result bit_flip_await_repair(struct fault *); /* the broker itself must undo it */
