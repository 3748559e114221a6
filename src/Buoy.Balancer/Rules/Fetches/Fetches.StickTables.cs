using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>
/// Fetches on stick tables (manual 7.3.2 and 7.3.3): for the tracked entry (sc_…, sc0_… to sc2_…), for the client's
/// address (src_…) and for whole tables. A missing entry counts as 0, and a data type that the table does not store
/// gives no sample.
/// </summary>
internal static class StickFetches
{
    /// <summary>
    /// The values that can be fetched from an entry, named by the part of the keyword after its prefix.
    /// </summary>
    public static readonly StickKeyword[] Keywords =
    [
        new("bytes_in_rate", StickData.BytesInRate), new("bytes_out_rate", StickData.BytesOutRate),
        new("conn_cnt", StickData.ConnCnt), new("conn_cur", StickData.ConnCur), new("conn_rate", StickData.ConnRate),
        new("gpc0_rate", StickData.Gpc0Rate), new("gpc1_rate", StickData.Gpc1Rate),
        new("gpc_rate", StickData.GpcRate, Indexed: true),
        new("http_err_cnt", StickData.HttpErrCnt), new("http_err_rate", StickData.HttpErrRate),
        new("http_fail_cnt", StickData.HttpFailCnt), new("http_fail_rate", StickData.HttpFailRate),
        new("http_req_cnt", StickData.HttpReqCnt), new("http_req_rate", StickData.HttpReqRate),
        new("sess_cnt", StickData.SessCnt), new("sess_rate", StickData.SessRate),
        new("kbytes_in", StickData.BytesInCnt, StickQuery.Kilobytes),
        new("kbytes_out", StickData.BytesOutCnt, StickQuery.Kilobytes),
        new("get_gpc0", StickData.Gpc0), new("get_gpc1", StickData.Gpc1), new("get_gpt0", StickData.Gpt0),
        new("get_gpc", StickData.Gpc, Indexed: true), new("get_gpt", StickData.Gpt, Indexed: true),
        new("inc_gpc0", StickData.Gpc0, StickQuery.Increment), new("inc_gpc1", StickData.Gpc1, StickQuery.Increment),
        new("inc_gpc", StickData.Gpc, StickQuery.Increment, true), new("clr_gpc0", StickData.Gpc0, StickQuery.Clear),
        new("clr_gpc1", StickData.Gpc1, StickQuery.Clear), new("clr_gpc", StickData.Gpc, StickQuery.Clear, true),
        new("trackers", StickData.ConnCur, StickQuery.Trackers),
        new("updt_conn_cnt", StickData.ConnCnt, StickQuery.CountConnection),
        new("glitch_cnt", StickData.GlitchCnt), new("glitch_rate", StickData.GlitchRate),
    ];

    public static IEnumerable<FetchEntry> Entries()
    {
        foreach (var k in Keywords)
        {
            if (k.Query != StickQuery.Trackers)
            {
                yield return new FetchEntry($"src_{k.Name}", k.Indexed ? "integer,table" : "table", SampleType.Sint,
                    SampleSource.ClientAddress,
                    (SampleScope c, SampleArguments a, ref Sample s) => OfSource(c, a, k, ref s));
            }

            if (k.Query == StickQuery.CountConnection)
            {
                continue;
            }

            // As in HAProxy, the kbytes fetches are not allowed in the runtime API.
            var source = k.Query == StickQuery.Kilobytes ? SampleSource.ClientAddress : SampleSource.InternalState;
            int counterAt = k.Indexed ? 1 : 0;
            string signature = k.Indexed ? "integer,integer[,table]" : "integer[,table]";
            yield return new FetchEntry($"sc_{k.Name}", signature,
                SampleType.Sint, source, (SampleScope c, SampleArguments a, ref Sample s) =>
                    OfTracked(c, a.Integer(counterAt, 0), k, a, counterAt + 1, ref s));
            for (int n = 0; n < TrackedCounters.Size; n++)
            {
                // Of the keywords for arrays, HAProxy has only sc1_clr_gpc with a counter number in its name.
                int number = n;
                if (!k.Indexed || (k.Query == StickQuery.Clear && n == 1))
                {
                    string numberedSignature = k.Indexed ? "integer[,table]" : "[table]";
                    yield return new FetchEntry(
                        $"sc{n}_{k.Name}", numberedSignature, SampleType.Sint, source,
                        (SampleScope c, SampleArguments a, ref Sample s) =>
                            OfTracked(c, number, k, a, k.Indexed ? 1 : 0, ref s));
                }
            }
        }

        yield return new FetchEntry("sc_key", "integer", SampleType.Any, SampleSource.InternalState,
            static (c, a, ref s) => Key(c, a.Integer(0, 0), ref s));
        yield return new FetchEntry("sc_tracked", "integer[,table]", SampleType.Bool, SampleSource.InternalState,
            (SampleScope c, SampleArguments a, ref Sample s) => IsTracked(c, a.Integer(0, 0), ref s));
        for (int n = 0; n < TrackedCounters.Size; n++)
        {
            int number = n;
            yield return new FetchEntry($"sc{n}_key", "", SampleType.Any, SampleSource.InternalState,
                (c, _, ref s) => Key(c, number, ref s));
            yield return new FetchEntry($"sc{n}_tracked", "[table]", SampleType.Bool, SampleSource.InternalState,
                (SampleScope c, SampleArguments _, ref Sample s) => IsTracked(c, number, ref s));
        }

        yield return new FetchEntry("table_cnt", "table", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments a, ref Sample s) => Entries(c, a, free: false, ref s));
        yield return new FetchEntry("table_avl", "table", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments a, ref Sample s) => Entries(c, a, free: true, ref s));
    }

    /// <summary>The table an argument names.</summary>
    public static StickTable? Table(SampleScope scope, SampleArgument argument) =>
        scope.ReadLiveState()?.Tables[argument.Index];

    private static bool OfTracked(
        SampleScope scope, long number, StickKeyword keyword, SampleArguments arguments, int tableAt, ref Sample sample)
    {
        var counter = scope.Tracked(number);
        if (counter.Entry is not { } entry || counter.Table is not { } tracked)
        {
            return false;
        }

        // A candidate's rates are those of a new client. Its marks are not, since an operator or a peer may set them.
        if (keyword.Type is StickData.Gpt0 or StickData.Gpt or StickData.Gpc0 or StickData.Gpc1 or StickData.Gpc)
        {
            _ = scope.ReadLiveState();
        }

        int index = keyword.Indexed ? (int)Math.Clamp(arguments.Integer(0, 0), 0, int.MaxValue) : 0;
        if (arguments[tableAt] is not { } named || Table(scope, named) is not { } table || table == tracked)
        {
            var operation = keyword.Operation(index, tracked);
            tracked.Apply(entry, scope.Now, ref operation);
            sample.SetInteger(operation.Value);
            return operation.Found;
        }

        // The argument names another table. The tracked key is looked up there, and no entry is created.
        var elsewhere = keyword.Operation(index, table);
        bool there = table.Config.Type == tracked.Config.Type && table.Peek(entry.Key, scope.Now, ref elsewhere);
        sample.SetInteger(elsewhere.Value);
        return !there || elsewhere.Found;
    }

    private static bool OfSource(SampleScope scope, SampleArguments arguments, StickKeyword keyword, ref Sample sample)
    {
        if (Table(scope, arguments[keyword.Indexed ? 1 : 0]!) is not { } table
            || !SocketSamples.Address(scope.Source, ref sample)
            || !StickKeys.Make(scope, table.Config, ref sample, out var key))
        {
            return false;
        }

        int index = keyword.Indexed ? (int)Math.Clamp(arguments.Integer(0, 0), 0, int.MaxValue) : 0;
        var operation = keyword.Operation(index, table);
        bool there = keyword.Query is StickQuery.Increment or StickQuery.Clear or StickQuery.CountConnection
            ? table.Change(key, scope.Now, ref operation)
            : table.Peek(key, scope.Now, ref operation);
        sample.SetInteger(operation.Value);
        return !there || operation.Found;
    }

    private static bool Key(SampleScope scope, long number, ref Sample sample)
    {
        if (scope.Tracked(number) is not { Table.Config.Type: var type, Entry.Key: var key })
        {
            return false;
        }

        switch (type)
        {
            case StickKeyType.Ip or StickKeyType.Ipv6:
                sample.SetAddress(key);
                return true;
            case StickKeyType.Integer:
                sample.SetInteger(System.Buffers.Binary.BinaryPrimitives.ReadUInt32LittleEndian(key));
                return true;
            default:
                return sample.SetCopy(scope, key, StickKeys.TypeOf(type));
        }
    }

    private static bool IsTracked(SampleScope scope, long number, ref Sample sample)
    {
        sample.SetBool(scope.Tracked(number).Entry is not null);
        return true;
    }

    private static bool Entries(SampleScope scope, SampleArguments arguments, bool free, ref Sample sample)
    {
        if (Table(scope, arguments[0]!) is not { } table)
        {
            return false;
        }

        sample.SetInteger(free ? table.Config.Size - table.Used : table.Used);
        return true;
    }
}

/// <summary>A query on a stick table entry, with its name in fetch and converter keywords.</summary>
/// <param name="Indexed">True for an element of an array, whose index is the first argument.</param>
internal sealed record StickKeyword(
    string Name, StickData Type, StickQuery Query = StickQuery.Value, bool Indexed = false)
{
    /// <summary>The rate that is counted with a general purpose counter.</summary>
    private readonly StickData _rate = Type switch
    {
        StickData.Gpc0 => StickData.Gpc0Rate,
        StickData.Gpc1 => StickData.Gpc1Rate,
        StickData.Gpc => StickData.GpcRate,
        _ => Type,
    };

    public StickOperation Operation(int index, StickTable table) =>
        new(Query, Type, _rate, index, table.Config.Expire > 0);
}
