using System.Diagnostics;
using Tmds.DBus.Protocol;

namespace Buoy.Agents.Tests;

/// <summary>Units over D-Bus, with a bus of our own and a stand-in for systemd on it.</summary>
public sealed class SystemdBusTests
{
    [Fact]
    public void Execute_OnAUnit_WaitsForItsJob()
    {
        using var bench = new Bench();
        using var bus = new PrivateBus(bench.Folder);
        using var systemd = Systemd.Start(bus.Address);
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { SystemBus = bus.Address });
        AgentName web = new("systemd", null, "web"), broken = new("systemd", null, "broken"),
            missing = new("systemd", null, "missing");

        Assert.Equal(7, bench.Run(Bench.Request(web, "monitor")).Rc);
        Assert.Equal(0, bench.Run(Bench.Request(web, "start")).Rc);
        Assert.Equal("active", systemd.State("web.service"));
        string dropIn = Path.Combine(bench.Options.SystemdRunDirectory, "web.service.d", "50-buoy.conf");
        Assert.Contains("Restart=no", File.ReadAllText(dropIn));
        Assert.Contains("Before=buoy.service", File.ReadAllText(dropIn));
        Assert.Equal(1, systemd.Reloads);
        Assert.Equal(0, bench.Run(Bench.Request(web, "monitor")).Rc);
        Assert.Equal(0, bench.Run(Bench.Request(web, "stop")).Rc);
        Assert.False(Directory.Exists(Path.GetDirectoryName(dropIn)));
        Assert.Equal((2, 2), (systemd.Reloads, systemd.ReloadsBeforeStop));
        Assert.Equal(7, bench.Run(Bench.Request(web, "monitor")).Rc);

        var failed = bench.Run(Bench.Request(broken, "start"));
        Assert.Equal((1, "systemd unit broken.service: start ended as failed"), (failed.Rc, failed.ExitReason));
        Assert.Equal(7, bench.Run(Bench.Request(broken, "monitor")).Rc);
        Assert.Equal((5, 0, 5), (bench.Run(Bench.Request(missing, "start")).Rc,
            bench.Run(Bench.Request(missing, "stop")).Rc, bench.Run(Bench.Request(missing, "monitor")).Rc));
    }

    [Fact]
    public void Monitor_OfAUnitThatStartsByItself_WaitsUntilItIsUp_OrTheTimeIsOver()
    {
        using var bench = new Bench();
        using var bus = new PrivateBus(bench.Folder);
        using var systemd = Systemd.Start(bus.Address);
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { SystemBus = bus.Address });
        var slow = new AgentName("systemd", null, "slow");
        systemd.Heard = () => bench.Loop.Post(static () => { });
        systemd.Set("slow.service", "activating");
        Assert.Equal(OperationStatus.Timeout, bench.Run(Bench.Request(slow, "monitor", timeoutMs: 100)).Status);

        AgentResult? result = null;
        bench.Executor.Execute(Bench.Request(slow, "monitor"), r => result = r);
        bench.Loop.Until(() => systemd.Asked("slow.service") > 1);
        Assert.Null(result);
        systemd.Set("slow.service", "active");
        bench.Loop.Until(() => result is not null);
        Assert.Equal(0, result!.Rc);
    }

    [Theory]
    [InlineData("start")]
    [InlineData("monitor")]
    [InlineData("stop")]
    public void Execute_WhileSystemdExecutesItselfAgain_AsksAgain(string task)
    {
        using var bench = new Bench();
        using var bus = new PrivateBus(bench.Folder);
        using var systemd = Systemd.Start(bus.Address);
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { SystemBus = bus.Address });
        var web = new AgentName("systemd", null, "web");
        Assert.Equal(0, bench.Run(Bench.Request(web, "start")).Rc);
        systemd.Unanswered = 2;
        Assert.Equal(0, bench.Run(Bench.Request(web, task)).Rc);

        systemd.Unanswered = int.MaxValue;
        Assert.Equal(1, bench.Run(Bench.Request(web, task, timeoutMs: 300)).Rc);
    }

    [Fact]
    public void Stop_AfterPacemakerAndWithALostSignal_EndsAndLeavesNoDropIn()
    {
        using var bench = new Bench();
        using var bus = new PrivateBus(bench.Folder);
        using var systemd = Systemd.Start(bus.Address);
        bench.Executor = new AgentExecutor(bench.Loop, bench.Options with { SystemBus = bus.Address });
        string dropIns = Path.Combine(bench.Options.SystemdRunDirectory, "web.service.d");
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(dropIns).FullName, "50-pacemaker.conf"), "");
        systemd.Set("web.service", "active");
        systemd.LosesSignals = true;
        Assert.Equal(0, bench.Run(Bench.Request(new AgentName("systemd", null, "web"), "stop")).Rc);
        Assert.Equal((false, 1), (Directory.Exists(dropIns), systemd.ReloadsBeforeStop));
    }

    /// <summary>A dbus-daemon that only this test knows.</summary>
    private sealed class PrivateBus : IDisposable
    {
        private readonly Process _daemon;

        public PrivateBus(string folder)
        {
            string program = SharedData.RequireProgram("dbus-daemon");
            string config = Path.Combine(folder, "bus.conf");
            File.WriteAllText(config, $"""
                <busconfig>
                  <listen>unix:path={folder}/bus</listen>
                  <auth>EXTERNAL</auth>
                  <policy context="default">
                    <allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/><allow own="*"/>
                  </policy>
                </busconfig>
                """);
            string[] words = ["--config-file=" + config, "--print-address", "--nofork"];
            _daemon = Process.Start(new ProcessStartInfo(program, words)
            {
                RedirectStandardOutput = true, RedirectStandardError = true,
            })!;
            Address = _daemon.StandardOutput.ReadLine()!;
        }

        public string Address { get; }

        public void Dispose()
        {
            _daemon.Kill();
            _daemon.WaitForExit();
            _daemon.Dispose();
        }
    }

    /// <summary>Units web, slow and broken, whose jobs end by signal after the call was answered.</summary>
    private sealed class Systemd(DBusConnection connection) : IPathMethodHandler, IDisposable
    {
        private const string Root = "/org/freedesktop/systemd1", Manager = "org.freedesktop.systemd1.Manager";
        private readonly Dictionary<string, string> _states = new()
        {
            ["web.service"] = "inactive", ["slow.service"] = "inactive", ["broken.service"] = "inactive",
        };

        private readonly List<string> _asked = [];
        private uint _job;

        /// <summary>Called whenever a unit's state was asked for.</summary>
        public Action? Heard { get; set; }

        /// <summary>How often it was to read its units again.</summary>
        public int Reloads { get; private set; }

        /// <summary>A stop job that is still ordered after buoy.service would wait for the daemon's exit.</summary>
        public int ReloadsBeforeStop { get; private set; }

        /// <summary>So many further requests get the bus's error for a recipient that has left.</summary>
        public int Unanswered { get; set; }

        public bool LosesSignals { get; set; }

        public string Path => Root;

        public bool HandlesChildPaths => true;

        /// <summary>
        /// Waits for it here: a loop belongs to the thread that made it, which a test must not leave.
        /// </summary>
        public static Systemd Start(string address) => Task.Run(() => Serve(address)).GetAwaiter().GetResult();

        private static async Task<Systemd> Serve(string address)
        {
            var connection = new DBusConnection(address);
            await connection.ConnectAsync();
            var systemd = new Systemd(connection);
            connection.AddMethodHandler(systemd);
            await connection.RequestNameAsync("org.freedesktop.systemd1", RequestNameOptions.None);
            return systemd;
        }

        public string State(string unit)
        {
            lock (_states)
            {
                return _states[unit];
            }
        }

        public int Asked(string unit)
        {
            lock (_states)
            {
                return _asked.Count(u => u == unit);
            }
        }

        public void Set(string unit, string state)
        {
            lock (_states)
            {
                _states[unit] = state;
            }

            using MessageWriter w = connection.GetMessageWriter();
            w.WriteSignalHeader(null, $"{Root}/unit/{unit.Replace('.', '_')}", "org.freedesktop.DBus.Properties",
                "PropertiesChanged", null);
            connection.TrySendMessage(w.CreateMessage());
        }

        public ValueTask HandleMethodAsync(MethodContext call)
        {
            Reader body = call.Request.GetBodyReader();
            string method = call.Request.MemberAsString!;
            if (method == "GetUnitByPID")
            {
                call.ReplyError("org.freedesktop.systemd1.NoUnitForPID", "The test runs in no unit.");
                return default;
            }

            if (Unanswered > 0)
            {
                Unanswered--;
                call.ReplyError("org.freedesktop.DBus.Error.NoReply", "Message recipient disconnected");
                return default;
            }

            if (method == "ListJobs")
            {
                using MessageWriter none = call.CreateReplyWriter("a(usssoo)");
                none.WriteArrayEnd(none.WriteArrayStart(DBusType.Struct));
                call.Reply(none.CreateMessage());
                return default;
            }

            ReloadsBeforeStop = method == "StopUnit" ? Reloads : ReloadsBeforeStop;
            if (method is "Subscribe" or "Reload")
            {
                Reloads += method == "Reload" ? 1 : 0;
                using MessageWriter done = call.CreateReplyWriter(null!);
                call.Reply(done.CreateMessage());
                return default;
            }

            if (method == "Get")
            {
                body.ReadString();
                string property = body.ReadString();
                string unit = call.Request.PathAsString!.Split('/')[^1].Replace("_service", ".service");
                string? state;
                lock (_states)
                {
                    state = _states.GetValueOrDefault(unit);
                    if (property == "ActiveState")
                    {
                        _asked.Add(unit);
                    }
                }

                using MessageWriter value = call.CreateReplyWriter("v");
                value.WriteVariantString(property == "ActiveState" ? state ?? "inactive"
                    : state is null ? "not-found" : "loaded");
                call.Reply(value.CreateMessage());
                Heard?.Invoke();
                return default;
            }

            string name = body.ReadString();
            bool known;
            lock (_states)
            {
                known = _states.ContainsKey(name);
            }

            if (!known && method != "LoadUnit")
            {
                call.ReplyError("org.freedesktop.systemd1.NoSuchUnit", $"Unit {name} not found.");
                return default;
            }

            string path = method == "LoadUnit" ? $"{Root}/unit/{name.Replace('.', '_')}" : $"{Root}/job/{++_job}";
            using (MessageWriter reply = call.CreateReplyWriter("o"))
            {
                reply.WriteObjectPath(path);
                call.Reply(reply.CreateMessage());
            }

            if (method != "LoadUnit")
            {
                bool fails = name == "broken.service";
                Set(name, fails ? "failed" : method == "StartUnit" ? "active" : "inactive");
                if (LosesSignals)
                {
                    return default;
                }

                using MessageWriter w = connection.GetMessageWriter();
                w.WriteSignalHeader(null, Root, Manager, "JobRemoved", "uoss");
                w.WriteUInt32(_job);
                w.WriteObjectPath(path);
                w.WriteString(name);
                w.WriteString(fails ? "failed" : "done");
                connection.TrySendMessage(w.CreateMessage());
            }

            return default;
        }

        public void Dispose() => connection.Dispose();
    }
}
