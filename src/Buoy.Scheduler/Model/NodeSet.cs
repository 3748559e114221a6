namespace Buoy.Scheduler.Model;

/// <summary>A set of a cluster's nodes. It uses one bit for each, because every resource has such a set.</summary>
internal sealed class NodeSet
{
    private const int Bits = 64;
    private ulong _first;
    private HashSet<Node>? _further;

    public bool IsEmpty => _first == 0 && _further is null;

    public bool Contains(Node node)
    {
        if (node.Index < Bits)
        {
            return (_first & (1UL << node.Index)) != 0;
        }

        return _further?.Contains(node) == true;
    }

    public void Add(Node node)
    {
        if (node.Index < Bits)
        {
            _first |= 1UL << node.Index;
        }
        else
        {
            (_further ??= []).Add(node);
        }
    }
}
