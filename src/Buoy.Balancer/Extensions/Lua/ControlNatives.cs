using System.Net;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Stats;
using Buoy.Balancer.StickTables;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>What api/proxies.lua reads and changes: proxies, servers, tables and lists of patterns.</summary>
internal static class ControlNatives
{
    private const int PatienceMs = 1000;

    public static readonly (string, LuaNative)[] All =
    [
        ("proxies", static (call, s) => s.Push(ControlOf(call).State.Config.Proxies.Select(Describe))),
        ("servers_version", static (call, s) => s.Push(ProxyAt(call, s).Servers.Version)),
        ("servers", static (call, s) => s.Push(ProxyAt(call, s).Servers.Select(Describe))),
        ("server_address", ServerAddress),
        ("stats", Statistics),
        ("table_info", static (call, s) => s.Push(Describe(ControlOf(call).State.Tables.Find(s.Text(1))!))),
        ("command", RunCommand),
        ("patterns", ChangePatterns),
        ("subscribe", static (call, s) => s.Push(call.State.Runtime.Events.Subscribe(call.State))),
        ("next_event", static (call, s) => call.State.Runtime.Events.Next(call) is { } e ? s.Push(e) : s.PushNil()),
    ];

    private static ControlPlane ControlOf(LuaCall call) => call.State.Runtime.Control
        ?? throw new LuaException("proxies do not exist while the file is loaded: use core.register_init");

    private static ProxyConfig ProxyAt(LuaCall call, LuaStack s) =>
        ControlOf(call).State.Config.Proxies[(int)s.Integer(1)];

    private static (string, object?) Describe(ProxyConfig p) => ($"{p.Index}", new (string, object?)[]
    {
        ("name", p.Name), ("index", p.Index), ("uuid", $"{p.Id}"), ("front", p.HasFrontend), ("back", p.HasBackend),
        ("mode", p.Mode == ProxyMode.Http ? "http" : "tcp"), ("has_table", p.StickTable is not null),
        ("binds", p.Binds.Select(static b => (b.Name ?? $"sock-{b.Id}", (object?)b.Id))),
    });

    private static (string, object?) Describe(ServerConfig s) => (s.Name, new (string, object?)[]
    {
        ("name", s.Name), ("index", s.Index), ("puid", $"{s.Id}"), ("backup", s.Backup), ("dynamic", s.Dynamic),
    });

    private static (string, object?)[] Describe(StickTable t) =>
    [
        ("type", t.Config.Type.ToString().ToLowerInvariant()), ("length", t.Config.Length), ("size", t.Config.Size),
        ("used", t.Used), ("nopurge", t.Config.NoPurge), ("expire", t.Config.Expire),
        ("data", t.Stores.Select(static d => (d.Type.Name(), (object?)(d.Period > 0 ? d.Period : -1)))),
    ];

    private static int ServerAddress(LuaCall call, LuaStack s)
    {
        var (state, index) = (ControlOf(call).State, (int)s.Integer(1));
        return s.Push(state.Config.Servers[index].UnixPath ?? (state.Servers.AddressOf(index) is { } address
            ? new IPEndPoint(address, state.Servers[index].Port).ToString() : "<unknown>"));
    }

    /// <summary>Arguments: the proxy's index, then the type and the ID of a row of <c>show stat</c>.</summary>
    private static int Statistics(LuaCall call, LuaStack s)
    {
        var (proxy, type, id) = (ProxyAt(call, s).Index, (StatObject)s.Integer(2), s.Integer(3));
        var row = OnControlThread(call, plane => plane.Statistics.Rows(EventLoop.Now, true, plane.Proxies[proxy])
            .FirstOrDefault(r => r.Type == type && (id == 0 || r.Id == id)));
        return row is null ? s.PushNil() : s.Push(StatFields.All.Select((field, i) =>
            (field.Name, field.Type != "str" && long.TryParse(row[i], out long number) ? number : (object?)row[i])));
    }

    /// <summary>A command of the runtime API, on this node alone: each node's script makes its own changes.</summary>
    private static int RunCommand(LuaCall call, LuaStack s)
    {
        string[] words = [.. Enumerable.Range(1, s.Count).Select(s.Text)];
        return s.Push(OnControlThread(call, plane =>
        {
            var reply = CliCommands.RunHere(plane.Cli.Context(), words);
            var text = new StringBuilder(reply.Text).Append(reply.Long);
            while (reply.Slices?.MoveNext() == true)
            {
                text.Append(reply.Slices.Current);
            }

            plane.Flush();
            return text.ToString();
        }));
    }

    /// <summary>
    /// Blocks the shard, since fetches cannot yield and scripts expect to read what they just wrote. The time is
    /// limited: a health check on the control thread may be waiting for this very state.
    /// </summary>
    private static T OnControlThread<T>(LuaCall call, Func<ControlPlane, T> work)
    {
        var plane = ControlOf(call);
        if (plane.IsOwner)
        {
            return work(plane);
        }

        var result = new TaskCompletionSource<T>();
        plane.Post(() => result.SetResult(work(plane)));
        return result.Task.Wait(PatienceMs) ? result.Task.Result
            : throw new LuaException($"the control thread has not responded within {PatienceMs} ms");
    }

    /// <summary>Arguments: the name of the function in <c>core</c>, the file, the key and the value.</summary>
    private static int ChangePatterns(LuaCall call, LuaStack s)
    {
        var list = call.State.Runtime.Patterns.FindFile(s.Text(2))
            ?? throw new LuaException($"'{s.Text(1)}': no rule uses the file '{s.Text(2)}'");
        if (!list.FollowsTraffic)
        {
            list.ExpectChanges();
        }

        if (s.Text(1) == "set_map")
        {
            list.SetOrAdd(s.Text(3), s.Text(4));
        }
        else if (s.Text(1) == "add_acl")
        {
            list.AddOnce(s.Text(3));
        }
        else
        {
            _ = list.Delete(s.Text(3));
        }

        return 0;
    }
}
