using Buoy.Balancer.Language;

namespace Buoy.Balancer.StickTables;

/// <summary>What a table's keys are (configuration manual 4.2 "stick-table").</summary>
public enum StickKeyType { Ip, Ipv6, Integer, String, Binary }

/// <summary>What an entry can store, in the order in which HAProxy shows it (manual 4.2 "stick-table").</summary>
public enum StickData
{
    ServerId,
    Gpt0,
    Gpc0,
    Gpc0Rate,
    ConnCnt,
    ConnRate,
    ConnCur,
    SessCnt,
    SessRate,
    HttpReqCnt,
    HttpReqRate,
    HttpErrCnt,
    HttpErrRate,
    BytesInCnt,
    BytesInRate,
    BytesOutCnt,
    BytesOutRate,
    Gpc1,
    Gpc1Rate,
    ServerKey,
    HttpFailCnt,
    HttpFailRate,
    Gpt,
    Gpc,
    GpcRate,
    GlitchCnt,
    GlitchRate,
}

/// <summary>One data type of a <c>store</c> list.</summary>
/// <param name="Count">The number of elements, which is 1 except for arrays.</param>
/// <param name="Period">The period of a rate in ms, or 0 for other types.</param>
public sealed record StickStore(StickData Type, int Count = 1, int Period = 0);

/// <summary>A stick-table line.</summary>
/// <param name="Length">Longest string, or the size of binary keys; 0 for the other types.</param>
/// <param name="Size">The maximum number of entries.</param>
/// <param name="Expire">The ms after its last use at which an entry expires. 0 means never.</param>
/// <param name="NoPurge">A full table refuses new entries.</param>
/// <param name="Stores">
/// The data types that entries store, whether or not a rule needs them, in the order of <see cref="StickData"/>.
/// </param>
/// <param name="KeyIsAddress"><c>srvkey addr</c>: servers are known by address and port, else by name.</param>
public sealed record StickTableConfig(
    StickKeyType Type, int Length, int Size, int Expire, bool NoPurge, IReadOnlyList<StickStore> Stores,
    bool KeyIsAddress = false)
{
    /// <summary>The peers section that shares the table, or null if it is local to this process.</summary>
    public string? Peers { get; init; }

    /// <summary>
    /// The key length that is announced to peers for strings. If <c>len</c> was given, it includes one byte for the
    /// terminator.
    /// </summary>
    public int KeySize { get; init; }

    /// <summary><c>brates-factor</c>: byte rates count blocks of this size, since they have 32 bits.</summary>
    public int ByteRateFactor { get; init; } = 1;

    /// <summary><c>recv-only</c>: nothing is tracked here, so the peers' <c>conn_cur</c> is taken too.</summary>
    public bool OnlyReceives { get; init; }

    /// <summary><c>write-to</c>: the table that also gets the servers and tags which peers send.</summary>
    public string? CopyName { get; init; }

    public SourcePlace Place { get; init; }
}
