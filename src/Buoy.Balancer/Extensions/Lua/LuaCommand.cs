using System.Text;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>A command of the runtime API from <c>core.register_cli</c>. It runs on the first shard.</summary>
internal sealed class LuaCommand(ShardServices shard, LuaFunction function, string[] words)
    : LuaApplet(shard, function, function.StateOf(0))
{
    private const int PollMs = 2, MaxOutput = 64 << 20;
    private readonly StringBuilder _text = new();
    private volatile bool _isOver;

    protected override IEnumerable<string> Arguments => words;

    public static CliReply? Run(LuaRuntime runtime, CliContext context, string[] words)
    {
        string line = string.Join(' ', words) + ' ';
        var function = runtime.Functions.Values
            .Where(f => f.Kind == "command" && line.StartsWith(f.Name + ' ', StringComparison.Ordinal))
            .MaxBy(static f => f.Name.Length);
        if (function is null)
        {
            return null;
        }

        if (words.Length > LineReader.MaxWords || runtime.Shards[0] is not { } shard)
        {
            return CliReply.Error(words.Length > LineReader.MaxWords ? "Too many words." : "Lua has not started yet.");
        }

        LuaCommand? command = null;
        shard.Post(() =>
        {
            command = new(shard, function, words);
            command.WakeSoon();
        });
        context.Session.Abandon = () => shard.Post(() =>
        {
            command!.Call.Cancel();
            command.Close();
        });
        context.Session.Suspend(PollMs, () =>
        {
            if (command is not { _isOver: true })
            {
                return null;
            }

            if (command.Call.Error is { } error)
            {
                return CliReply.Error($"{command._text}Lua: {error}.");
            }

            return new CliReply(command._text.ToString());
        });
        return CliReply.Done;
    }

    public override void OnTurn()
    {
        base.OnTurn();
        _isOver = HasEnded;
    }

    protected override int Read(LuaStack s) => s.Push(false);

    protected override bool Write(ReadOnlySpan<byte> bytes)
    {
        if (_text.Append(ByteText.Of(bytes)).Length <= MaxOutput)
        {
            return true;
        }

        throw new LuaException("a command's output is limited to 64 MB");
    }
}
