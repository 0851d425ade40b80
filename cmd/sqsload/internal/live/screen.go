package live

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	tea "charm.land/bubbletea/v2"

	"sqsgate/cmd/sqsload/series"
)

// framesPerSecond limits terminal updates. The data changes once per second.
const framesPerSecond = 4

// Screen draws a run in place on a terminal. What it showed last stays there.
type Screen struct {
	program *tea.Program
	done    chan error // result of the program
}

// NewScreen starts drawing on the terminal out. It reads no keys and catches no signals, because
// the run handles interrupts. total is the duration of the load, or 0 if unknown.
func NewScreen(ctx context.Context, out *os.File, title string, total time.Duration) *Screen {
	s := &Screen{done: make(chan error, 1)}
	s.program = tea.NewProgram(&model{board: newBoard(title, total)},
		tea.WithContext(context.WithoutCancel(ctx)), tea.WithOutput(out), tea.WithInput(nil),
		tea.WithoutSignalHandler(), tea.WithFPS(framesPerSecond))
	go func() {
		_, err := s.program.Run()
		s.done <- err
	}()
	return s
}

// Show draws an interval.
func (s *Screen) Show(now series.Snapshot) { s.program.Send(now) }

// Close restores the terminal and leaves the last frame on it.
func (s *Screen) Close() error {
	s.program.Quit()
	if err := <-s.done; err != nil && !errors.Is(err, tea.ErrProgramKilled) {
		return fmt.Errorf("drawing on the terminal: %w", err)
	}
	return nil
}

// model adapts a board to Bubble Tea.
type model struct {
	board         *board
	width, height int
}

// Init has no initial command.
func (*model) Init() tea.Cmd { return nil }

// Update takes an interval or the size of the terminal.
func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case series.Snapshot:
		m.board.take(msg)
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	}
	return m, nil
}

// View clips the board to the terminal, because lines that scroll off cannot be redrawn.
func (m *model) View() tea.View { return tea.NewView(m.board.draw(m.width, m.height)) }
