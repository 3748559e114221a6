using System.Security.Cryptography;
using Buoy.Linux;
using Buoy.Membership.Totem;

namespace Buoy.Membership.Host;

/// <summary>
/// Keeps the stored ring number ahead of the one in use, so that a new ring need not wait for the disk. Where the disk
/// fails for longer, the node goes on without it. After a restart it is then like a node that was installed again.
/// </summary>
internal sealed class RingSeqKeeper(RingNode node, RingSeqFile file)
{
    /// <summary>Each start skips what is left of it. That must stay small, because BGP's metric follows the number.
    /// </summary>
    private const ulong Ahead = 16 * TotemLimits.RingSeqStep;

    private const int StartMs = 2000, MaxSkipped = 4096;
    private ulong _stored;

    /// <summary>The number to go on from.</summary>
    public ulong Load()
    {
        ulong last;
        try
        {
            last = file.Load();
        }
        catch (IOException e)
        {
            // The first join brings the members' number. Until then, avoid those that this node once began with.
            node.Loop.Faults?.Note("stored-file", $"{e.Message}; ring numbers start again, as on a new node");
            last = (ulong)RandomNumberGenerator.GetInt32(MaxSkipped);
        }

        Store(last + 1, StartMs);

        // The previous daemon may have begun with the same file, and its rings must not be taken for this one's.
        if (Volatile.Read(ref _stored) > last)
        {
            return last;
        }

        return last + (ulong)RandomNumberGenerator.GetInt32(MaxSkipped);
    }

    /// <summary>A ring is about to get this number.</summary>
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
