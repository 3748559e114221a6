using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Stats;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// The native functions for api/proxies.lua: proxies, servers and pattern lists. All run on the calling thread.
/// </summary>
internal static class ControlNatives
{
    public static readonly (string, LuaNative)[] All =
    [
        ("proxies", static (call, s) => s.Push(ControlOf(call).State.Config.Proxies.Select(Describe))),
        ("servers_version", static (call, s) => s.Push(ProxyAt(call, s).Servers.Version)),
        ("servers", static (call, s) => s.Push(ProxyAt(call, s).Servers.Select(Describe))),
        ("server_address", ServerAddress),
        ("stats", Statistics),
        ("info", Info),
        ("patterns", ChangePatterns),
        ("subscribe", static (call, s) => s.Push(call.State.Runtime.Events.Subscribe(call.State))),
        ("next_event", static (call, s) => call.State.Runtime.Events.Next(call) is { } e ? s.Push(e) : s.PushNil()),
    ];

    public static ControlPlane ControlOf(LuaCall call) => call.State.Runtime.Control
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
        ("track", s.Track),
    });

    private static int ServerAddress(LuaCall call, LuaStack s)
    {
        var state = ControlOf(call).State;
        int index = (int)s.Integer(1);
        if (state.Config.Servers[index].UnixPath is { } path)
        {
            return s.Push(path);
        }

        if (state.Servers.AddressOf(index) is { } address)
        {
            return s.Push(new IPEndPoint(address, state.Servers[index].Port).ToString());
        }

        return s.Push("<unknown>");
    }

    /// <summary>Arguments: the proxy's index, then the type and the ID of a row of <c>show stat</c>.</summary>
    private static int Statistics(LuaCall call, LuaStack s)
    {
        var plane = ControlOf(call);
        int id = (int)s.Integer(3);
        var row = plane.Statistics.Row(plane.Proxies[(int)s.Integer(1)], (StatObject)s.Integer(2), id, EventLoop.Now);
        if (row is null)
        {
            return s.PushNil();
        }

        return s.Push(StatFields.All.Select((field, i) => (field.Name, ValueOf(field.Type, row[i]))));
    }

    private static int Info(LuaCall call, LuaStack s)
    {
        var plane = ControlOf(call);
        return s.Push(plane.Info.Items(plane.Situation(), EventLoop.Now)
            .Select(static item => (item.Name, ValueOf(item.Type, item.Value))));
    }

    private static object? ValueOf(string type, string? text)
    {
        if (type != "str" && long.TryParse(text, out long number))
        {
            return number;
        }

        return text;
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
