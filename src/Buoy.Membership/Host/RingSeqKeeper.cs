using System.Security.Cryptography;
using Buoy.Linux.Files;
using Buoy.Membership.Totem;

namespace Buoy.Membership.Host;

/// <summary>
/// Keeps the stored ring sequence number ahead of the one in use, so that a new ring need not wait for the disk. If the
/// disk keeps failing, the node continues without storing it. After a restart it then behaves like a reinstalled node.
/// </summary>
internal sealed class RingSeqKeeper(RingNode node, RingSeqFile file)
{
    /// <summary>
    /// How far the stored number is ahead. Each start skips the unused part, so this must stay small: the BGP metric is
    /// derived from the ring sequence number.
    /// </summary>
    private const ulong Ahead = 16 * TotemLimits.RingSeqStep;

    private const int StartMs = 2000, MaxSkipped = 4096;
    private ulong _stored;

    /// <summary>Returns the sequence number to continue from.</summary>
    public ulong Load()
    {
        ulong last;
        try
        {
            last = file.Load();
        }
        catch (IOException e)
        {
            // The first join message brings the members' number. Until then, a random start avoids the numbers that
            // this node began with before.
            node.Loop.Faults?.Note("stored-file", $"{e.Message}; ring numbers start again, as on a new node");
            last = (ulong)RandomNumberGenerator.GetInt32(MaxSkipped);
        }

        Store(last + 1, StartMs);

        // If the store failed, the previous daemon may have started from the same file too. A random offset then keeps
        // its rings from being mistaken for this daemon's.
        if (Volatile.Read(ref _stored) > last)
        {
            return last;
        }

        return last + (ulong)RandomNumberGenerator.GetInt32(MaxSkipped);
    }

    /// <summary>Called just before a ring gets this sequence number.</summary>
    public void Use(ulong seq) => Store(seq, seq > Volatile.Read(ref _stored) ? DiskQueue.ShortMs : 0);

    private void Store(ulong seq, int waitMs) => node.Write(file.Path, () =>
    {
        if (seq + Ahead > _stored)
        {
            file.Store(seq + Ahead);
            Volatile.Write(ref _stored, seq + Ahead);
        }
    }, waitMs);
}
