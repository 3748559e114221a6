/* Which configuration a new view has (CibExchange.cs), and when a change is acknowledged without a warning
   (CibPersistence.cs). Only disks are modelled, so any node may lose power at any step. A node that the others have
   left keeps its old view. A change is a bit: conflicts are left to MergeTests.
   Checked: a view with quorum has every such change, and a view of all nodes has every change of any disk (MERGE).
   Each rule is 0 or 1:
     RING    compare the ring of the last change first, and then the epoch
     VOTES   count disks against the cluster, not against the view
     HONEST  a failed write does not count
     PREFIX  apply no change that is delivered after a gap
     MERGE   a new view has the changes of all its members; a node without quorum accepts changes */
#define MOST(of) ((of) / 2 + 1)
#define IN(i) (set >> (i) & 1)
#define KEY(i) ((RING -> ring[i] * 16 + quorate[i] : quorate[i] * 16 + ring[i]) * 16 + epoch[i])
byte has[N], epoch[N], quorate[N], ring[N], view[N] = 1, size[N] = N, last[RINGS + 1];
byte rings = 1, changes, acknowledged, stored, set, i, n, best, disks, all;
bool filled;

inline choose() {
  for (i : 0 .. N - 1) {
    if :: set = set | 1 << i; n++; all = all | has[i]; best = (n == 1 || KEY(i) > KEY(best) -> i : best)
       :: skip fi }
}
inline done() { set = 0; n = 0; best = 0; disks = 0; i = 0; all = 0 }

active proctype cluster() {
end: do
  :: atomic { rings < RINGS -> choose(); rings++;
       all = (MERGE -> all : has[best]);
       assert(n < MOST(N) || (all & acknowledged) == acknowledged);
       assert(!MERGE || n < N || all == stored);
       for (i : 0 .. N - 1) {
         if :: IN(i) -> has[i] = all; epoch[i] = epoch[best]; quorate[i] = quorate[best]; ring[i] = ring[best];
                        view[i] = rings; size[i] = n; last[rings] = epoch[best]
            :: else fi };
       done() }
  :: atomic { changes < CHANGES -> choose();
       /* The total order: a change reaches some members of one view, and only those that have all before it. */
       for (i : 0 .. N - 1) {
         if :: view[i] == view[best] && epoch[i] > epoch[best] -> set = 0
            :: else -> set = (view[i] == view[best] && has[i] == has[best] -> set : set & ~(1 << i)) fi };
       set = (PREFIX && epoch[best] < last[view[best]] -> 0 : set);
       set = (VOTES && !MERGE && size[best] < MOST(N) -> 0 : set);
       for (i : 0 .. N - 1) {
         if :: IN(i) -> has[i] = has[i] | 1 << changes; epoch[i]++; last[view[i]] = epoch[i]; disks++;
                        stored = stored | MERGE << changes;
                        if :: size[i] >= MOST(N) -> quorate[i] = epoch[i]; ring[i] = view[i] :: else fi
            :: !HONEST && IN(i) && i != best && !filled -> filled = true; disks++
            :: else fi };
       n = disks >= MOST((VOTES -> N : size[best]));
       acknowledged = acknowledged | n << changes; changes++;
       done() }
  od
}
