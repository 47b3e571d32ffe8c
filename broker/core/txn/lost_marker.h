/* lost_marker.h - the coordinator epoch of a marker that is written again for a producer that the
 * log no longer knows.  It fences no coordinator, and the producer may go on with any sequence. */
#pragma once

enum { LOST_MARKER_EPOCH = -2 };
