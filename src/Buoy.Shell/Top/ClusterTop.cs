using System.Text;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;

namespace Buoy.Shell.Top;

/// <summary>buoy top: nodes, floating addresses, resources, servers and failures on one screen, drawn anew each second.
/// q quits.</summary>
public sealed class ClusterTop(ShellServices services)
{
    private const int IntervalMs = 1000;

    private const string Bold = "\x1b[1m", Green = "\x1b[32m", Red = "\x1b[31m", Yellow = "\x1b[33m", Plain = "\x1b[0m";

    /// <summary>Without a terminal one screen is printed, without colours.</summary>
    public int Run(bool once, TextWriter output, TextWriter error)
    {
        once |= !services.IsTerminal() || !services.HasColour();
        using ControlConnection connection = services.Connect();
        ICibSource source = services.Source(connection);
        if (!once)
        {
            output.Write("\x1b[?1049h\x1b[?25l");
        }

        try
        {
            while (true)
            {
                string screen = Screen(source.Query(), !once);
                if (once)
                {
                    output.Write(screen);
                    return 0;
                }

                output.Write("\x1b[H" + screen.Replace("\n", "\x1b[K\n", StringComparison.Ordinal) + "\x1b[J");
                output.Flush();
                if (Ended())
                {
                    return 0;
                }
            }
        }
        catch (CibException e)
        {
            error.Write(e.Status == ControlStatus.NotConnected
                ? $"buoy top: no cluster runs on this node\n{ControlConnection.Explain(e)}\n"
                : $"buoy top: {e.Message}\n");
            return e.Status;
        }
        finally
        {
            if (!once)
            {
                output.Write("\x1b[?25h\x1b[?1049l");
                output.Flush();
            }
        }
    }

    private bool Ended()
    {
        for (int waited = 0; waited < IntervalMs; waited += 50)
        {
            if (Console.KeyAvailable)
            {
                ConsoleKeyInfo key = services.ReadKey();
                return key.Key is ConsoleKey.Q or ConsoleKey.Escape
                    || (key.Key == ConsoleKey.C && key.Modifiers.HasFlag(ConsoleModifiers.Control));
            }

            Thread.Sleep(50);
        }

        return false;
    }

    /// <summary>One screen.</summary>
    public string Screen(CibDocument cib, bool colour)
    {
        IStatusView view = services.Status(cib, services.Now());
        var b = new StringBuilder();
        string name = cib.Property("cluster-name") ?? "cluster";
        b.Append($"{Paint(name, Bold)}  {services.Now().LocalDateTime:HH:mm:ss}  "
            + (view.Status.HasQuorum ? Paint("with quorum", Green) : Paint("WITHOUT QUORUM", Red))
            + (view.Status.MaintenanceMode ? "  " + Paint("maintenance", Yellow) : "") + "\n\n");
        Table("NODE", view.Nodes.Select(n => (n.Name, n.State, n.Online && !n.Standby ? Green : n.Online ? Yellow : Red,
            $"{n.ResourcesRunning} resources{(n.IsDc ? ", decides" : "")}")));
        List<ResourceView> all = [.. view.Resources.SelectMany(r => r.Primitives())];
        Table("ADDRESS", all.Where(r => r.Agent.EndsWith(":IPaddr2", StringComparison.Ordinal)).Select(r =>
            (Address(cib, r.Id), r.Role, Colour(r), Places(r))));
        Table("RESOURCE", all.Where(r => !r.Agent.EndsWith(":IPaddr2", StringComparison.Ordinal)).Select(r =>
            (r.Id, r.Failed ? "FAILED" : r.PendingTask is { } t ? StatusPrinter.PendingWord(t) ?? r.Role : r.Role,
                Colour(r),
                Places(r))));
        Table("SERVER", BalancerState.Ask(cib).Select(s => ($"{s.Proxy}/{s.Name}", s.State,
            s.State.StartsWith("UP", StringComparison.Ordinal) ? Green : Red, $"{s.Sessions} sessions  {s.Check}")));
        foreach (OperationView f in view.Failures)
        {
            b.Append(Paint("failed: ", Red) + StatusPrinter.Failure(f) + "\n");
        }

        return b.ToString();

        string Paint(string text, string code) => colour ? code + text + Plain : text;

        void Table(string title, IEnumerable<(string Name, string State, string Colour, string More)> rows)
        {
            var list = rows.ToList();
            if (list.Count == 0)
            {
                return;
            }

            int first = Math.Max(title.Length, list.Max(r => r.Name.Length)) + 2,
                second = list.Max(r => r.State.Length) + 2;
            b.Append(Paint(title, Bold) + "\n");
            foreach ((string n, string state, string code, string more) in list)
            {
                b.Append($"  {n.PadRight(first)}{Paint(state.PadRight(second), code)}{more}".TrimEnd() + "\n");
            }

            b.Append('\n');
        }
    }

    private static string Colour(ResourceView r) => r.Failed ? Red : r.On.Count > 0 ? Green : Yellow;

    private static string Places(ResourceView r) => string.Join(' ', r.On.Select(o => o.Node.Name));

    private static string Address(CibDocument cib, string rsc)
    {
        XElement? e = CibEdits.Resource(cib, rsc);
        return (e is null ? null : ResourceQueries.Effective(cib, e, "param", "ip")) is { } ip ? $"{ip} ({rsc})" : rsc;
    }
}
