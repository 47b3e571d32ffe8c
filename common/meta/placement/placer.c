/* placer.c - replicas: open places are filled, then unevenness is taken away step by step.
 *
 *   placer_place -> give_up                   one replica less
 *                -> fill -> choose            a broker for each open place
 *                -> even_replicas -> improve  one replica at a time, while that helps
 *                -> placer_lead               placer_lead.c: who is first
 *
 * A step never makes a partition's racks worse, and takes a replica only from a broker that has two
 * more than the one that gets it.  So it ends, and where it ends rule 4 holds. */
#include "common/meta/placement/placer_priv.h"

/* How picky a step is: the first ones leave the topics even and give only from those who have too
 * much to those who have too little, so that no replica moves for another one's sake. */
enum pick { PICK_EVEN_TOPICS, PICK_FROM_FULL, PICK_ANY, PICKS };

static int32_t rack_of(struct placer *, struct str name);
static void count(struct placer *, struct seat *, int32_t by, bool is_led);
static void give_up(struct placer *, struct placer_row *);
static bool fill(struct placer *);
static bool even_replicas(struct placer *, enum pick);
static int32_t fullest(const struct placer *, const struct placer_row *, uint32_t *left);
static void measure(struct placer *);
static bool improve(struct placer *, struct placer_row *, int32_t place, enum pick);
static struct seat *choose(struct placer *, const struct placer_row *, int32_t place);
static bool is_better(struct placer *, const struct seat *, const struct seat *than, int32_t *ties);

struct placer *placer_new(struct arena *a, const struct image *im, uint64_t seed)
{
	struct placer *p = arena_must(a, sizeof(*p));
	size_t n = (size_t)im->n_brokers + 1;

	prng_seed(&p->prng, seed);
	p->arena = a;
	p->seats = arena_must(a, n * sizeof(*p->seats));
	p->racks = arena_must(a, n * sizeof(*p->racks));
	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct image_broker *b = im->brokers[i];
		bool is_open = !b->is_drained && !b->in_controlled_shutdown;

		p->seats[p->n_seats++] =
			(struct seat){ .id = b->id,
				       .rack = rack_of(p, str_null(b->rack) ? STR("") : b->rack),
				       .is_alive = image_broker_active(im, b->id),
				       .is_demoted = (b->demoted_dirs | b->full_dirs) != 0,
				       .takes = is_open,
				       .gives = is_open && !b->is_fenced,
				       .can_lead = is_open && !b->is_fenced };
	}
	return p;
}

static int32_t rack_of(struct placer *p, struct str name)
{
	int32_t at = 0;

	while (at < p->n_racks && !str_eq(p->racks[at].name, name))
		at++;
	if (at == p->n_racks)
		p->racks[p->n_racks++].name = name;
	p->racks[at].n_seats++;
	return at;
}

void placer_only(struct placer *p, const struct image_ids *ids)
{
	for (int32_t i = 0; i < p->n_seats; i++) {
		struct seat *s = &p->seats[i];

		s->takes = s->can_lead = s->is_alive && image_ids_has(ids, s->id);
		s->gives = s->gives || s->takes;
	}
}

void placer_close(struct placer *p, int32_t id)
{
	struct seat *s = seat_of(p, id);

	if (s != NULL)
		s->takes = s->gives = s->can_lead = false;
}

void placer_living(struct placer *p)
{
	for (int32_t i = 0; i < p->n_seats; i++)
		p->seats[i].takes = p->seats[i].takes && p->seats[i].is_alive;
}

int32_t placer_usable(const struct placer *p)
{
	int32_t n = 0;

	for (int32_t i = 0; i < p->n_seats; i++)
		n += p->seats[i].takes;
	return n;
}

int32_t placer_alive(const struct placer *p)
{
	int32_t n = 0;

	for (int32_t i = 0; i < p->n_seats; i++)
		n += p->seats[i].takes && p->seats[i].is_alive;
	return n;
}

void placer_knows(struct placer *p, const struct image_ids *replicas)
{
	for (int32_t k = 0; k < replicas->n; k++) {
		struct seat *s = seat_of(p, replicas->v[k]);

		if (s == NULL)
			continue;
		s->holds.elsewhere++;
		s->leads.elsewhere += k == 0;
	}
}

struct seat *seat_of(const struct placer *p, int32_t id)
{
	int32_t lo = 0, hi = p->n_seats;

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;

		if (p->seats[mid].id < id)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < p->n_seats && p->seats[lo].id == id ? &p->seats[lo] : NULL;
}

/* ---- the whole ------------------------------------------------------------------------------- */

bool placer_place(struct placer *p, struct placer_row *rows, int32_t n, enum placer_care care)
{
	p->rows = rows;
	p->n_rows = n;
	p->may_move = care == PLACER_EVEN;
	for (int32_t i = 0; i < p->n_seats; i++)
		p->seats[i].holds.all = p->seats[i].leads.all = 0;
	for (int32_t i = 0; i < p->n_racks; i++)
		p->racks[i].holds = 0;
	for (int32_t i = 0; i < n; i++) {
		rows[i].is_led = rows[i].replicas.v[0] != PLACER_OPEN;
		rows[i].is_new = 0;
		rows[i].has_lost_first = false;
		for (int32_t k = 0; k < rows[i].replicas.n; k++) {
			struct seat *s = seat_of(p, rows[i].replicas.v[k]);

			rows[i].is_new |= (uint32_t)(rows[i].replicas.v[k] == PLACER_OPEN) << k;
			if (s != NULL)
				count(p, s, 1, k == 0);
		}
	}
	for (int32_t i = 0; i < n; i++)
		for (; rows[i].surplus > 0; rows[i].surplus--)
			give_up(p, &rows[i]);
	if (!fill(p))
		return false;
	for (enum pick pick = p->may_move ? 0 : PICK_ANY; pick < PICKS; pick++)
		while (even_replicas(p, pick))
			;
	placer_lead(p);
	return true;
}

/* Counts what the rows of one topic say; to be called with each row in turn. */
void placer_enter(struct placer *p, int32_t row)
{
	int32_t topic = p->rows[row].topic;

	if (row > 0 && p->rows[row - 1].topic == topic)
		return;
	for (int32_t i = 0; i < p->n_seats; i++)
		p->seats[i].holds.topic = p->seats[i].leads.topic = 0;
	for (int32_t i = row; i < p->n_rows && p->rows[i].topic == topic; i++)
		for (int32_t k = 0; k < p->rows[i].replicas.n; k++) {
			struct seat *s = seat_of(p, p->rows[i].replicas.v[k]);

			if (s == NULL)
				continue;
			s->holds.topic++;
			s->leads.topic += k == 0 && p->rows[i].is_led;
		}
}

/* ---- replicas -------------------------------------------------------------------------------- */

/* The topic's are counted anew by placer_enter. */
static void count(struct placer *p, struct seat *s, int32_t by, bool is_led)
{
	p->racks[s->rack].holds += by;
	s->holds.all += by;
	s->holds.topic += by;
	s->leads.all += is_led ? by : 0;
	s->leads.topic += is_led ? by : 0;
}

static void count_racks(struct placer *p, const struct image_ids *ids, int32_t but)
{
	for (int32_t i = 0; i < p->n_racks; i++)
		p->racks[i].in_row = 0;
	for (int32_t k = 0; k < ids->n; k++) {
		const struct seat *s = seat_of(p, ids->v[k]);

		if (s != NULL && k != but)
			p->racks[s->rack].in_row++;
	}
}

/* The replica to remove first is out of sync; then on a broker that takes no replicas; then not the
 * preferred leader; then in the fullest rack; then on the broker with the most replicas. */
static int64_t burden(const struct placer *p, const struct placer_row *r, int32_t k)
{
	const struct seat *s = seat_of(p, r->replicas.v[k]);
	int64_t stale = r->is_stale >> k & 1, follows = k > 0;

	if (s == NULL || !s->takes)
		return stale << 62 | INT64_C(1) << 61;
	return stale << 62 | follows << 60 | (int64_t)p->racks[s->rack].in_row << 32 | s->holds.all;
}

static void give_up(struct placer *p, struct placer_row *r)
{
	int32_t worst = 0, after;
	uint32_t before;
	struct seat *s;

	count_racks(p, &r->replicas, -1);
	for (int32_t k = 1; k < r->replicas.n; k++)
		if (burden(p, r, k) >= burden(p, r, worst))
			worst = k;
	if ((s = seat_of(p, r->replicas.v[worst])) != NULL)
		count(p, s, -1, worst == 0);
	r->is_led = r->is_led && worst > 0;
	r->has_lost_first |= worst == 0;
	before = (1U << worst) - 1;
	r->is_stale = (r->is_stale & before) | (r->is_stale >> 1 & ~before);
	after = --r->replicas.n - worst;
	memmove(&r->replicas.v[worst], &r->replicas.v[worst + 1],
		(size_t)after * sizeof(r->replicas.v[0]));
}

static bool fill(struct placer *p)
{
	for (int32_t i = 0; i < p->n_rows; i++) {
		struct placer_row *r = &p->rows[i];

		placer_enter(p, i);
		for (int32_t k = 0; k < r->replicas.n; k++) {
			struct seat *s;

			if (r->replicas.v[k] != PLACER_OPEN)
				continue;
			if ((s = choose(p, r, k)) == NULL)
				return false;
			r->replicas.v[k] = s->id;
			count(p, s, 1, false);
		}
	}
	return true;
}

/* True: something moved, so another round may find more. */
static bool even_replicas(struct placer *p, enum pick pick)
{
	bool any = false;

	measure(p);
	for (int32_t i = 0; i < p->n_rows; i++) {
		uint32_t left = p->may_move ? UINT32_MAX : p->rows[i].is_new;
		int32_t k;

		placer_enter(p, i);
		while ((k = fullest(p, &p->rows[i], &left)) >= 0)
			any |= improve(p, &p->rows[i], k, pick);
	}
	return any;
}

/* The next of the places left: those whose brokers have most give first, followers before the
 * leader.  -1: none. */
static int32_t fullest(const struct placer *p, const struct placer_row *r, uint32_t *left)
{
	const struct seat *most = NULL;
	int32_t at = -1;

	for (int32_t k = r->replicas.n - 1; k >= 0; k--) {
		const struct seat *s = *left >> k & 1 ? seat_of(p, r->replicas.v[k]) : NULL;

		if (s != NULL && (most == NULL || tally_cmp(&s->holds, &most->holds) > 0)) {
			most = s;
			at = k;
		}
	}
	*left &= at >= 0 ? ~(1U << at) : 0;
	return at;
}

/* The least that one has who takes replicas, and the even share of those who give some. */
static void measure(struct placer *p)
{
	int64_t sum = 0, n = 0;

	p->least = INT32_MAX;
	for (int32_t i = 0; i < p->n_seats; i++) {
		const struct seat *s = &p->seats[i];

		if (s->takes)
			p->least = i32_min(p->least, s->holds.all);
		sum += s->gives ? s->holds.all : 0;
		n += s->gives;
	}
	p->share = n > 0 ? (double)sum / (double)n : 0;
}

/* Most replicas stay where they are, and are told so by a look at their own partition. */
static bool is_well(const struct placer *p, const struct placer_row *r, const struct seat *at)
{
	if (at->holds.all - p->least >= 2)
		return false;
	for (int32_t k = 0; p->n_racks > 1 && k < r->replicas.n; k++) {
		const struct seat *s = seat_of(p, r->replicas.v[k]);

		if (s != NULL && s != at && s->rack == at->rack)
			return false;
	}
	return true;
}

static bool improve(struct placer *p, struct placer_row *r, int32_t place, enum pick pick)
{
	struct seat *from = seat_of(p, r->replicas.v[place]), *to;
	int32_t racks;

	if (from == NULL || (!from->gives && !(r->is_new >> place & 1)) || is_well(p, r, from) ||
	    (to = choose(p, r, place)) == NULL || to->is_alive < from->is_alive)
		return false;
	racks = p->racks[from->rack].in_row - p->racks[to->rack].in_row;
	if (racks < 0 || (racks == 0 && from->holds.all - to->holds.all < 2))
		return false;
	if (racks == 0 && pick == PICK_EVEN_TOPICS && from->holds.topic - to->holds.topic < 2)
		return false;
	if (racks == 0 && pick != PICK_ANY &&
	    (from->holds.all <= p->share || to->holds.all >= p->share))
		return false;
	r->replicas.v[place] = to->id;
	count(p, from, -1, place == 0 && r->is_led);
	count(p, to, 1, place == 0 && r->is_led);
	if (to->holds.all == p->least + 1)
		measure(p);
	return true;
}

/* The broker that should have this place, whoever has it now not among them.  The racks' in_row is
 * left with the partition's other replicas. */
static struct seat *choose(struct placer *p, const struct placer_row *r, int32_t place)
{
	struct seat *best = NULL;
	int32_t ties = 1;

	count_racks(p, &r->replicas, place);
	for (int32_t i = 0; i < p->n_seats; i++) {
		struct seat *s = &p->seats[i];

		if (s->takes && !image_ids_has(&r->replicas, s->id) &&
		    (best == NULL || is_better(p, s, best, &ties)))
			best = s;
	}
	return best;
}

static int32_t sign(int64_t n)
{
	return (n > 0) - (n < 0);
}

static bool is_better(struct placer *p, const struct seat *s, const struct seat *than,
		      int32_t *ties)
{
	const struct rack *a = &p->racks[s->rack], *b = &p->racks[than->rack];
	int32_t d = a->in_row - b->in_row;

	if (d == 0)
		d = than->is_alive - s->is_alive;
	if (d == 0)
		d = s->is_demoted - than->is_demoted;
	if (d == 0)
		d = s->holds.all - than->holds.all;
	/* Of a rack that has less: its other brokers will have to get what this one does not. */
	if (d == 0 && a != b)
		d = sign((int64_t)a->holds * b->n_seats - (int64_t)b->holds * a->n_seats);
	if (d == 0)
		d = tally_cmp(&s->holds, &than->holds);
	*ties = d < 0 ? 1 : *ties + (d == 0);
	return d < 0 || (d == 0 && prng_below(&p->prng, (uint64_t)*ties) == 0);
}
