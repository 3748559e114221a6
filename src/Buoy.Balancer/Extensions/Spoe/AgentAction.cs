using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>One action of an ACK (SPOE.txt, 3.4): set-var, or unset-var if the value is NULL.</summary>
internal ref struct AgentAction
{
    public VariableScope Scope;
    public ReadOnlySpan<byte> Name;
    public SpopValue Value;

    public static bool Read(scoped ref SpopReader from, out AgentAction action)
    {
        byte type = from.Byte();
        byte arguments = from.Byte();
        var scope = (VariableScope)from.Byte();
        action = new() { Scope = scope, Name = from.Text(), Value = type == 1 ? from.Value() : default };
        return !from.HasFailed && (type, arguments) is (1, 3) or (2, 2) && scope <= VariableScope.Response;
    }
}
