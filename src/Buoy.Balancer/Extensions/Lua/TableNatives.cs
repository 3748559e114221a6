using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// Reads stick tables as fetches do. Entries are copied before they are pushed: a push can run a script's finalizer,
/// which must not happen under a table's lock. Each function takes the table's name first.
/// </summary>
internal static class TableNatives
{
    public static readonly (string, LuaNative)[] All =
    [
        ("table_info", static (call, s) => s.Push(Describe(TableOf(call, s)))),
        ("table_lookup", Lookup),
        ("table_dump", Dump),
    ];

    private static StickTable TableOf(LuaCall call, LuaStack s) =>
        ControlNatives.ControlOf(call).State.Tables.Find(s.Text(1))!;

    private static (string, object?)[] Describe(StickTable t) =>
    [
        ("type", t.Config.Type.ToString().ToLowerInvariant()), ("length", t.Config.Length), ("size", t.Config.Size),
        ("used", t.Used), ("nopurge", t.Config.NoPurge), ("expire", t.Config.Expire),
        ("data", t.Stores.Select(static d => (d.Type.Name(), (object?)(d.Period > 0 ? d.Period : -1)))),
    ];

    private static int Lookup(LuaCall call, LuaStack s)
    {
        // A number is looked up as its text.
        _ = s.Bytes(2);
        SampleScope scope = SampleNatives.AnyScope(call);
        var table = TableOf(call, s);
        var sample = s.SampleAt(2);
        var mark = scope.Temporary.Mark;
        var reader = new EntryReader(table, []);
        bool exists = StickKeys.Make(scope, table.Config, ref sample, out var key)
            && table.Peek(key, EventLoop.Now, ref reader);
        scope.Temporary.Mark = mark;
        return exists ? s.Push(reader.Fields) : s.PushNil();
    }

    /// <summary>
    /// The arguments after the table's name are filters, as for <c>show table</c>. Pushes the entries by key, or nil
    /// and an error message.
    /// </summary>
    private static int Dump(LuaCall call, LuaStack s)
    {
        var table = TableOf(call, s);
        long now = EventLoop.Now;
        string[] words = ["show", "table", .. Enumerable.Range(1, s.Count).Select(s.Text)];
        if (CliTableFilters.Read(table, words, "", out var filters) is { } error)
        {
            return s.PushNil() + s.Push(error);
        }

        var type = table.Config.Type;
        var entries = new List<(string, object?)>();
        table.ForEach(now, e =>
        {
            if (filters.Pass(e, now))
            {
                string key = type == StickKeyType.String ? ByteText.Of(e.Key) : StickKeys.Show(type, e.Key);
                entries.Add((key, DataOf(table, e, now).ToArray()));
            }
        });
        return s.Push(entries);
    }

    private static IEnumerable<(string, object?)> DataOf(StickTable table, StickEntry e, long now)
    {
        foreach (var store in table.Stores)
        {
            for (int i = 0; i < store.Count; i++)
            {
                _ = table.Layout.Read(e, store.Type, i, now, out long value);
                yield return (CliTables.NameOf(store.Type, i),
                    store.Type == StickData.ServerKey ? e.ServerKey ?? "-" : value);
                if (i == 0 && store.Type.IsArray())
                {
                    // HAProxy gives only the first element, under the array's name.
                    yield return (store.Type.Name(), value);
                }
            }
        }
    }

    private readonly record struct EntryReader(StickTable Table, List<(string, object?)> Fields) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            Fields.AddRange(DataOf(Table, e, now));
            Fields.Add(("use", (long)e.Users));
            Fields.Add(("expire", e.Expires == long.MaxValue ? 0 : Math.Max(0, e.Expires - now)));
        }
    }
}
