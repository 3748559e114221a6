using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Stats;

/// <summary>One row of the statistics. A column that does not apply to the row's object is null.</summary>
public sealed class StatRow
{
    private const long NoNumber = long.MinValue;

    private readonly string?[] _texts = new string?[StatFields.Count];
    private readonly long[] _numbers = new long[StatFields.Count];

    /// <summary>Whether the row describes a frontend, backend, server or listener.</summary>
    public StatObject Type { get; private set; }

    public ProxyConfig Proxy { get; private set; } = null!;

    /// <summary>The ID of the server or listener, or 0 in other rows.</summary>
    public int Id { get; private set; }

    /// <summary>A server with health checks.</summary>
    public bool Checked { get; private set; }

    /// <summary>A column by position.</summary>
    public string? this[int position] =>
        NumberAt(position) is { } number ? number.ToString(CultureInfo.InvariantCulture) : _texts[position];

    /// <summary>A column by name.</summary>
    public string? this[string name] => this[StatFields.Position[name]];

    /// <summary>Only a column of text may be set.</summary>
    public string? this[Column column]
    {
        get => this[(int)column];
        set => _texts[(int)column] = value;
    }

    public bool Has(int position) => _numbers[position] != NoNumber || _texts[position] is not null;

    /// <summary>Returns null unless the column has a number.</summary>
    public long? NumberAt(int position) => _numbers[position] is not NoNumber and long number ? number : null;

    /// <inheritdoc cref="NumberAt"/>
    public long? Number(Column column) => NumberAt((int)column);

    public void Set(Column column, long value) => _numbers[(int)column] = value;

    /// <summary>Sets the modules' columns to 0.</summary>
    public void ZeroModules() => _numbers.AsSpan(StatFields.FirstOfModules).Clear();

    /// <summary>Appends a column as it is, and makes no string of a number.</summary>
    public StringBuilder AppendTo(StringBuilder text, int position) =>
        NumberAt(position) is { } number ? text.AppendCount(number) : text.Append(_texts[position]);

    /// <summary>Empties the row, and makes it that of another object.</summary>
    internal void Begin(StatObject type, ProxyConfig proxy, int id, bool isChecked)
    {
        Array.Clear(_texts);
        Array.Fill(_numbers, NoNumber);
        Type = type;
        Proxy = proxy;
        Id = id;
        Checked = isChecked;
    }
}
