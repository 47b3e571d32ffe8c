/* journal_format.h - the bytes of .weir_journal, a log directory's write-ahead journal.
 *
 * The file has two halves, which are written in turn; one pass over a half is a lap.  A lap is a
 * sequence of frames, each at a multiple of JOURNAL_BLOCK, so that a torn write cannot damage an
 * earlier frame.  Numbers are big-endian.
 *
 *   frame   magic:4 crc:4 lap:8 bytes:4 entries...     the CRC-32C covers what follows it
 *   entry   id:16 base:8 at:8 n:4 name_n:1 name bytes
 *
 * An entry says: these n bytes belong at position `at` of the segment `base`, in the partition
 * directory `name`, provided that its file journal-id still holds `id`.  That is true of an entry
 * of any lap, so a reader takes every valid frame, and a damaged one hides no other.
 *
 * A lost last frame leaves no trace in the journal, so a second file says what to expect: the
 * journal's size and, for each half, the end of its synced frames counted over all laps.  They are
 * decimal numbers with a space between them; 0.3.0 wrote only the size. */
#pragma once
#include "common/base/base.h"

#define JOURNAL_FILE ".weir_journal"
#define JOURNAL_SIZE_FILE ".weir_expects_journal"
#define JOURNAL_ID_FILE "journal-id"
#define JOURNAL_BYTES_MIN (32 << 10)
#define JOURNAL_BYTES_MAX (256 << 20)
#define JOURNAL_BLOCK 4096
#define JOURNAL_FRAME_HEAD 20
#define JOURNAL_FRAME_MAX (256 << 10)
#define JOURNAL_ENTRY_HEAD 37

struct journal_entry {
	struct uuid id;
	int64_t base, at;
	int32_t n;
	struct str name;
	const uint8_t *bytes; /* set by the reader */
};

/* Writes all of an entry but its bytes, and returns where those belong. */
uint8_t *journal_put_entry(uint8_t *to, const struct journal_entry *);
int64_t journal_pad_frame(int64_t n); /* the space that a frame of n bytes takes */
/* Completes the frame that has n bytes, head included, and pads it.  Returns its padded size. */
int64_t journal_seal_frame(uint8_t *frame, int64_t n, int64_t lap);
/* Calls `each` for the entries of all valid frames, in the order of the file. */
void journal_parse(const uint8_t *file, int64_t n,
		   void (*each)(void *arg, const struct journal_entry *), void *arg);
/* Is every frame before these ends valid, unless a later lap has overwritten it? */
bool journal_has_frames(const uint8_t *file, int64_t n, const int64_t ends[2]);
