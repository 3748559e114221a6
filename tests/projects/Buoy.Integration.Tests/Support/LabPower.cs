using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>
/// The power switch of the lab's nodes, and the fence agent <c>fence_lab</c> that presses it. The agent runs in a node
/// and cannot reach the others' processes, so it lays a file <c>ACTION.NODE.…</c> into a folder that all can see, and
/// waits until that is taken away.
/// </summary>
internal sealed class LabPower : IDisposable
{
    private const int LookEveryMs = 20;
    private readonly LabWorld _world;
    private readonly string _requests;
    private readonly Thread _thread;
    private readonly List<string> _done = [];
    private volatile bool _ending;

    /// <param name="world">Whose nodes it switches.</param>
    public LabPower(LabWorld world)
    {
        _world = world;
        _requests = Path.Combine(world.Scratch, "power");
        string agents = Path.Combine(world.Scratch, "sbin");
        Directory.CreateDirectory(_requests);
        Directory.CreateDirectory(agents);
        string agent = Path.Combine(agents, "fence_lab");
        File.WriteAllText(agent, Agent);
        File.SetUnixFileMode(agent, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        _thread = new Thread(Serve) { IsBackground = true, Name = "lab power switch" };
        _thread.Start();
    }

    /// <summary>What was done, in order: <c>off hapx-node02</c>.</summary>
    public IReadOnlyList<string> Done
    {
        get
        {
            lock (_done)
            {
                return [.. _done];
            }
        }
    }

    public void Dispose()
    {
        _ending = true;
        _thread.Join();
    }

    private void Serve()
    {
        while (!_ending)
        {
            foreach (string file in Directory.EnumerateFiles(_requests))
            {
                string[] words = Path.GetFileName(file).Split('.');
                try
                {
                    Switch(words[0], words[1]);
                    File.Delete(file);
                    if (words[0] != "off")
                    {
                        _world.Boot(words[1]);
                        _world.StartDaemon(words[1]);
                    }
                }
                catch (LabException e)
                {
                    // The lab may be ending; else a test finds this where it looks for what was done.
                    Note(e.Message);
                }
            }

            Thread.Sleep(LookEveryMs);
        }
    }

    private void Switch(string action, string node)
    {
        if (action != "on" && _world.IsUp(node))
        {
            _world.Crash(node);
        }

        Note($"{action} {node}");
    }

    private void Note(string text)
    {
        lock (_done)
        {
            _done.Add(text);
        }
    }

    /// <summary>Parameter <c>broken=1</c>: it does nothing and says so.</summary>
    private const string Agent = """
        #!/bin/sh
        in=$(cat)
        get() { echo "$in" | sed -n "s/^$1=//p" | tail -n 1; }
        case "$(get action)" in
        metadata)
          echo '<resource-agent name="fence_lab" shortdesc="Power switch of the lab"><parameters><parameter name="port"/>
          <parameter name="broken"/></parameters><actions><action name="on"/><action name="off"/><action name="reboot"/>
          <action name="monitor"/><action name="metadata"/></actions></resource-agent>' ;;
        on|off|reboot)
          if [ "$(get broken)" = 1 ]; then echo "the switch does not answer" >&2; exit 1; fi
          r="$(dirname "$0")/../power/$(get action).$(get nodename).$$"
          : > "$r"
          while [ -e "$r" ]; do sleep 0.05; done ;;
        esac
        exit 0

        """;
}
