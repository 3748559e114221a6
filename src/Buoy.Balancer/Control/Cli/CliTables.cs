using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Balancer.Stats;
using Buoy.Balancer.StickTables;
using Buoy.Linux;

namespace Buoy.Balancer.Control.Cli;

/// <summary>show table, set table, clear table (management manual 9.3).</summary>
internal static class CliTables
{
    private const string ShowUsage =
        HaproxyTexts.TableFilterUsage;
    private const string ClearUsage =
        HaproxyTexts.TableUsage;
    private const string SetUsage = "'set table' expects TABLE key KEY, and then any number of data.TYPE VALUE";

    public static CliReply Show(CliContext context, string[] words)
    {
        var tables = context.Plane.State.Tables;
        if (words.Length < 3)
        {
            return new CliReply(string.Concat(tables.All.Select(HeaderLine)));
        }

        if (tables.Find(words[2]) is not { } table)
        {
            return CliReply.Error("No such table");
        }

        // Keys are confidential, because they are clients' addresses, cookies and tokens.
        if (context.Session.Level < CliLevel.Operator)
        {
            if (words is [_, _, _, "key", ..])
            {
                return CliReply.Error("Permission denied");
            }

            return new(HeaderLine(table) + "# entries are shown from level operator on\n");
        }

        long now = EventLoop.Now;
        if (words.Length > 3 && words[3] == "key")
        {
            if (Key(table, words, out byte[] key) is { } wrong)
            {
                return CliReply.Error(wrong);
            }

            _ = table.Sweep(now);
            var one = new Printer(table, null, new StringBuilder());
            if (table.Peek(key, now, ref one))
            {
                return new CliReply(HeaderLine(table) + one.Text);
            }

            return CliReply.Done;
        }

        if (CliTableFilters.Read(table, words, ShowUsage, out var filters) is { } error)
        {
            return CliReply.Error(error);
        }

        return CliReply.Of(new(text => List(table, filters, text)));
    }

    /// <summary>Collects and sorts the keys, and then prints each entry as it is when its turn comes.</summary>
    private static IEnumerable<ListingStep> List(StickTable table, CliTableFilters filters, StringBuilder text)
    {
        var keys = new SortedKeys();
        for (var walk = new StickWalk([table]); !walk.IsOver;)
        {
            long now = EventLoop.Now;
            walk.Continue(now, e =>
            {
                if (filters.Pass(e, now))
                {
                    keys.Add(e.Key);
                }
            }, static () => true);
            keys.SortSome();
            yield return ListingStep.Pause;
        }

        var printer = new Printer(table, filters, text.Append(HeaderLine(table)));
        int looked = 0;
        foreach (var key in keys.Drain())
        {
            _ = table.Peek(key.Span, EventLoop.Now, ref printer);
            yield return ++looked % StickWalk.Slice == 0 ? ListingStep.Pause : ListingStep.Row;
        }
    }

    public static CliReply Clear(CliContext context, string[] words)
    {
        if (words.Length < 3)
        {
            return CliReply.Error(ClearUsage);
        }

        if (context.Plane.State.Tables.Find(words[2]) is not { } table)
        {
            return CliReply.Error("No such table");
        }

        if (words.Length > 3 && words[3] == "key")
        {
            if (Key(table, words, out byte[] key) is { } wrong)
            {
                return CliReply.Error(wrong);
            }

            if (table.Remove(key) == StickTable.Removal.InUse)
            {
                return CliReply.Error(HaproxyTexts.EntryInUse);
            }

            return CliReply.Done;
        }

        if (CliTableFilters.Read(table, words, ClearUsage, out var filters) is { } error)
        {
            return CliReply.Error(error);
        }

        long now = EventLoop.Now;
        table.ForEach(now, e =>
        {
            if (filters.Pass(e, now))
            {
                table.Remove(e.Key);
            }
        });
        return CliReply.Done;
    }

    public static CliReply Set(CliContext context, string[] words)
    {
        if (words.Length < 3)
        {
            return CliReply.Error(SetUsage);
        }

        if (context.Plane.State.Tables.Find(words[2]) is not { } table)
        {
            return CliReply.Error("No such table");
        }

        if (words.Length > 3 && words[3] != "key")
        {
            return CliReply.Error(SetUsage);
        }

        if (table.Config.Type == StickKeyType.Binary)
        {
            return CliReply.Error(
                "A key can be added only to a table of type ip, ipv6, integer or string");
        }

        if (Key(table, words, out byte[] key) is { } wrong)
        {
            return CliReply.Error(wrong);
        }

        // As in HAProxy, the values before an invalid one are still set.
        var changes = new Changes(words);
        if (!table.Change(key, EventLoop.Now, ref changes))
        {
            return CliReply.Error("Unable to allocate a new entry");
        }

        if (changes.Error is { } error)
        {
            return CliReply.Error(error);
        }

        return CliReply.Done;
    }

    private static string HeaderLine(StickTable table) => FormattableString.Invariant(
        $"# table: {table.Name}, type: {TypeName(table)}, size:{table.Config.Size}, used:{table.Used}\n");

    private static string TypeName(StickTable table) => table.Config.Type.ToString().ToLowerInvariant();

    private static void Line(StringBuilder s, StickTable table, StickEntry e, long now)
    {
        long left = e.Expires == long.MaxValue ? 0 : Math.Max(0, e.Expires - now);
        uint name = Engine.Balance.Hashes.Crc32(e.Key);
        s.Append(CultureInfo.InvariantCulture, $"0x{name:x}: key=").Append(StickKeys.Show(table.Config.Type, e.Key));
        s.Append(" use=").Append(e.Users).Append(" exp=").Append(left);
        s.Append(" shard=").Append(table.Shards?.Of(e.Key) ?? 0);
        foreach (var store in table.Stores)
        {
            for (int i = 0; i < store.Count; i++)
            {
                s.Append(' ').Append(NameOf(store.Type, i));
                if (store.Type.IsRate())
                {
                    s.Append('(').Append(store.Period).Append(')');
                }

                _ = table.Layout.Read(e, store.Type, i, now, out long value);
                s.Append('=');
                if (store.Type == StickData.ServerKey)
                {
                    s.Append(e.ServerKey ?? "-");
                }
                else
                {
                    s.Append(value);
                }
            }
        }

        s.Append('\n');
    }

    /// <summary>
    /// Returns the name of a data type. Array elements are named like the scalar types: gpc0, gpc1, gpc2 …
    /// </summary>
    public static string NameOf(StickData type, int index) => type switch
    {
        StickData.Gpt => FormattableString.Invariant($"gpt{index}"),
        StickData.Gpc => FormattableString.Invariant($"gpc{index}"),
        StickData.GpcRate => FormattableString.Invariant($"gpc{index}_rate"),
        _ => type.Name(),
    };

    /// <summary>Parses the argument after <c>key</c>. Returns an error message, or null if it is valid.</summary>
    private static string? Key(StickTable table, string[] words, out byte[] key)
    {
        key = [];
        if (words.Length < 5)
        {
            return "Key value expected";
        }

        if (StickKeys.Read(table.Config, words[4], out key))
        {
            return null;
        }

        return "Invalid key";
    }

    private readonly record struct Printer(StickTable Table, CliTableFilters? Filters, StringBuilder Text)
        : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            if (Filters?.Pass(e, now) != false)
            {
                Line(Text, Table, e, now);
            }
        }
    }

    /// <summary>
    /// Applies the pairs of data type and value in <c>set table</c>, which start at the command's sixth word.
    /// </summary>
    private struct Changes(string[] words) : IStickVisitor
    {
        public string? Error { get; private set; }

        public void Visit(StickEntry e, StickLayout layout, long now)
        {
            for (int i = 5; i < words.Length && Error is null; i += 2)
            {
                var (name, index) = CliTableFilters.Element(words[i]);
                if (!words[i].StartsWith("data.", StringComparison.Ordinal))
                {
                    Error = HaproxyTexts.DataValueExpected;
                }
                else if (CliTableFilters.Stored(layout, name, out var type) is { } wrong)
                {
                    Error = wrong;
                }
                else if (name != words[i] && (!type.IsArray() || layout.PlaceOf(type, index) is null))
                {
                    Error = "the array has no element with this index";
                }
                else if (i + 1 >= words.Length || !CliTableFilters.Number(words[i + 1], out long value))
                {
                    Error = HaproxyTexts.StoredValueExpected;
                }
                else
                {
                    _ = layout.Write(e, type, index, value, now);
                }
            }
        }
    }
}
